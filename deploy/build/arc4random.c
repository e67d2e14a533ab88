// The static libstdc++ of Debian 12 calls arc4random, which glibc has only since 2.36. With this one in its place,
// the binary also loads on RHEL 9 and Ubuntu 22.04.
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

uint32_t arc4random(void) {
    uint32_t value;
    // Like glibc's function, this one has no way to report an error.
    if (getentropy(&value, sizeof value) != 0) {
        abort();
    }
    return value;
}
