#include "document/deflated.h"

#include <zlib.h>

#include "base/big_endian.h"

#define HEAD 5

static bool is_deflated(const uint8_t *bytes, size_t size)
{
    return size > HEAD && bytes[0] == 0;
}

int deflated_write(const char *text, size_t len, void *ret, size_t size, uint32_t *ret_len)
{
    uint8_t *to = ret;
    uLongf room = size > HEAD ? (uLongf)(size - HEAD) : 0;

    if (len > UINT32_MAX || room == 0) {
        return -ENOBUFS;
    }
    int r = compress2(to + HEAD, &room, (const Bytef *)text, (uLong)len, Z_BEST_SPEED);
    if (r != Z_OK) {
        return r == Z_MEM_ERROR ? -ENOMEM : -ENOBUFS;
    }
    to[0] = 0;
    big_endian_put(to + 1, len, HEAD - 1);
    *ret_len = (uint32_t)(HEAD + room);
    return 0;
}

size_t deflated_len(const void *bytes, size_t size)
{
    const uint8_t *from = bytes;

    return is_deflated(from, size) ? big_endian_get(from + 1, HEAD - 1) : size;
}

int deflated_read(const void *bytes, size_t size, size_t max, char **ret, size_t *ret_len)
{
    const uint8_t *from = bytes;
    size_t len = deflated_len(bytes, size);
    uLongf got = (uLongf)len;

    if (len > max) {
        return -EFBIG;
    }
    char *text = malloc(len + 1);
    if (text == NULL) {
        return -ENOMEM;
    }
    if (!is_deflated(from, size)) {
        memcpy(text, bytes, size);
    } else if (uncompress((Bytef *)text, &got, from + HEAD, (uLong)(size - HEAD)) != Z_OK || got != len) {
        free(text);
        return -EBADMSG;
    }
    text[len] = '\0';
    *ret = text;
    *ret_len = len;
    return 0;
}
