/* Preloaded into a process, makes it count $SEXTANT_TEST_PROCESSORS processors. It still runs on the real ones. */
#define _GNU_SOURCE
#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>

int sched_getaffinity(pid_t process, size_t mask_bytes, cpu_set_t *mask) {
    (void)process;
    const char *setting = getenv("SEXTANT_TEST_PROCESSORS");
    size_t processors = setting == NULL ? 0 : strtoul(setting, NULL, 10);
    if (processors == 0 || processors > 8 * mask_bytes) {
        errno = EINVAL;
        return -1;
    }
    memset(mask, 0, mask_bytes);
    while (processors-- > 0) {
        CPU_SET_S(processors, mask_bytes, mask);
    }
    return 0;
}
