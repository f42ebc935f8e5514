/* Compresses and decompresses stored documents with zlib. deflated.h describes the format. */

#include "document/deflated.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "base/big_endian.h"

#define LENGTH_FIELD_SIZE 4
#define HEADER_SIZE (1 + LENGTH_FIELD_SIZE) /* the zero byte and the length of the text */

static bool is_compressed_document(const uint8_t *bytes, size_t size)
{
    if (size <= HEADER_SIZE) {
        return false;
    }
    return bytes[0] == 0;
}

int deflated_compress_text(const char *text, size_t len, void *ret, size_t size, uint32_t *ret_len)
{
    uint8_t *out = ret;

    if (len > UINT32_MAX) {
        return -ENOBUFS;
    }
    if (size <= HEADER_SIZE) {
        return -ENOBUFS;
    }
    uLongf stream_size = (uLongf)(size - HEADER_SIZE);
    int err = compress2(out + HEADER_SIZE, &stream_size, (const Bytef *)text, (uLong)len, Z_BEST_SPEED);
    if (err != Z_OK) {
        return err == Z_MEM_ERROR ? -ENOMEM : -ENOBUFS;
    }
    out[0] = 0;
    big_endian_put(out + 1, len, LENGTH_FIELD_SIZE);
    *ret_len = (uint32_t)(HEADER_SIZE + stream_size);
    return 0;
}

size_t deflated_get_text_len(const void *bytes, size_t size)
{
    const uint8_t *stored = bytes;

    if (!is_compressed_document(stored, size)) {
        return size;
    }
    return big_endian_get(stored + 1, LENGTH_FIELD_SIZE);
}

int deflated_extract_text(const void *bytes, size_t size, size_t max, char **ret, size_t *ret_len)
{
    const uint8_t *stored = bytes;
    size_t len = deflated_get_text_len(bytes, size);

    if (len > max) {
        return -EFBIG;
    }
    char *text = malloc(len + 1);
    if (text == NULL) {
        return -ENOMEM;
    }
    if (is_compressed_document(stored, size)) {
        uLongf actual_len = (uLongf)len;
        int err = uncompress((Bytef *)text, &actual_len, stored + HEADER_SIZE, (uLong)(size - HEADER_SIZE));

        if (err != Z_OK || actual_len != len) {
            free(text);
            return -EBADMSG;
        }
    } else {
        memcpy(text, bytes, size);
    }
    text[len] = '\0';
    *ret = text;
    *ret_len = len;
    return 0;
}
