#include "base/fnv.h"
#include "io/process/host.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file.h"
#include "table/lookup.h"

#define BOOT_ID_PATH "/proc/sys/kernel/random/boot_id"

static uint64_t hash_boot_id(uint64_t salt)
{
    char boot[64];
    ssize_t len = file_read(BOOT_ID_PATH, boot, sizeof boot);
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

/* systemd writes a boot id without the kernel's dashes, so only the digits count. */
static uint64_t hash_hex_digits(const char *text, size_t len)
{
    uint64_t hash = FNV64_OFFSET_BASIS;

    FOR_FIRST(character, text, len) {
        if (isxdigit((unsigned char)*character)) {
            hash = fnv64_update(hash, character, 1);
        }
    }
    return hash;
}

uint64_t host_get_boot_id(void)
{
    const char *from_systemd = getenv("VIPD_BOOT_ID");
    char from_kernel[64];

    if (from_systemd != NULL && from_systemd[0] != '\0') {
        return hash_hex_digits(from_systemd, strlen(from_systemd));
    }
    ssize_t len = file_read(BOOT_ID_PATH, from_kernel, sizeof from_kernel);
    if (len <= 0) {
        return 0;
    }
    return hash_hex_digits(from_kernel, (size_t)len);
}
