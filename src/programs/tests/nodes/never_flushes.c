// A server that reports its first argument as an assertion, and never flushes the file. With a
// second argument, it also insists on a full buffer.

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int main(int count, char **arguments) {
    static char buffer[4096];
    FILE *file = fopen(getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), "w");
    if (count > 2) {
        setvbuf(file, buffer, _IOFBF, sizeof buffer);
    }
    fputs("up\n", stderr);
    sleep(1);
    fprintf(file, "%s\n", arguments[1]);
    pause();
}
