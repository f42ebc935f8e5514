#include "base/fnv.h"
#include "io/process/host.h"

#include <sys/stat.h>

#include "base/file.h"
#include "table/lookup.h"

uint64_t host_id(void)
{
    char boot[64];
    struct stat net;
    ssize_t len = file_read("/proc/sys/kernel/random/boot_id", boot, sizeof boot);
    if (len <= 0 || stat("/proc/self/ns/net", &net) < 0) {
        return 0;
    }
    return fnv64_update(FNV64_OFFSET_BASIS ^ net.st_ino, boot, (size_t)len);
}
