// Makes the folder of its first argument its root, and replaces the file /tmp/config there. With a
// second argument, it syncs that change. Without the privilege, it exits with 77.
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

int main(int count, char **arguments) {
    char here[100];
    if (chroot(arguments[1]) != 0) {
        return errno == EPERM ? 77 : 1;
    }
    assert(chdir("/") == 0 && strcmp(getcwd(here, sizeof here), "/") == 0);
    struct sockaddr_un name = {AF_UNIX, "/tmp/socket"};
    assert(bind(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&name, sizeof name) == 0);
    assert(unlink(name.sun_path) == 0);
    int file = open("/tmp/next", O_WRONLY | O_CREAT, 0644);
    assert(write(file, "new\n", 4) == 4 && fsync(file) == 0);
    assert(rename("/tmp/next", "/tmp/config") == 0);
    assert(count == 2 || fsync(open("/tmp", O_RDONLY)) == 0);
    puts("saved");
}
