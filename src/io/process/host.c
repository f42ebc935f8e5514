#include "base/fnv.h"
#include "io/process/host.h"

#include <sys/stat.h>

#include "base/file.h"
#include "table/lookup.h"

static uint64_t hash_boot_id(uint64_t salt)
{
    char boot[64];
    ssize_t len = file_read("/proc/sys/kernel/random/boot_id", boot, sizeof boot);
    if (len <= 0) {
        return 0;
    }
    return fnv64_update(FNV64_OFFSET_BASIS ^ salt, boot, (size_t)len);
}

uint64_t host_id(void)
{
    struct stat net;
    if (stat("/proc/self/ns/net", &net) < 0) {
        return 0;
    }
    return hash_boot_id(net.st_ino);
}

uint64_t host_get_boot_id(void)
{
    return hash_boot_id(0);
}
