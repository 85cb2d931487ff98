// A program that waits in a signal handler.
#include <signal.h>
#include <unistd.h>

static void handles(int number) { sleep(number); }

int main(void) {
    signal(SIGUSR1, handles);
    return raise(SIGUSR1);
}
