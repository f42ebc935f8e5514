/* Converts the content of text files to plain UTF-8. */

#include "base/file_text.h"

#include <errno.h>
#include <iconv.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/heap.h"

#define UTF8_MARK "\xef\xbb\xbf"
#define UTF16_LITTLE_ENDIAN_MARK "\xff\xfe"
#define UTF16_BIG_ENDIAN_MARK "\xfe\xff"

static bool begins_with_mark(const struct file_text *text, const char *mark)
{
    return text->size >= strlen(mark) && memcmp(text->bytes, mark, strlen(mark)) == 0;
}

/* Replaces `text` with its UTF-8 form. Returns 0 or a negative errno. */
static int convert_from_utf16(struct file_text *text)
{
    char *in = (char *)text->bytes;
    size_t in_left = text->size;
    size_t out_left = in_left / 2 * 3; /* Two bytes of UTF-16 become at most three of UTF-8. */
    char *out = malloc(out_left);

    if (out == NULL) {
        return -ENOMEM;
    }
    *text = (struct file_text){.bytes = out, .converted = out};

    iconv_t converter = iconv_open("UTF-8", "UTF-16");
    if ((intptr_t)converter == -1) {
        return errno == EINVAL ? -ELIBACC : -errno;
    }
    /* EINVAL means that the last character is cut off, as it can be if only a file's start was read. */
    bool is_valid = iconv(converter, &in, &in_left, &out, &out_left) != (size_t)-1 || errno == EINVAL;
    iconv_close(converter);
    text->size = (size_t)(out - text->converted);
    return is_valid ? 0 : -EILSEQ;
}

int file_text_decode(const void *content, size_t size, struct file_text *ret)
{
    struct file_text text = {.bytes = content, .size = size};
    int err = 0;

    if (begins_with_mark(&text, UTF16_LITTLE_ENDIAN_MARK) || begins_with_mark(&text, UTF16_BIG_ENDIAN_MARK)) {
        err = convert_from_utf16(&text);
    } else if (begins_with_mark(&text, UTF8_MARK)) {
        text.bytes += strlen(UTF8_MARK);
        text.size -= strlen(UTF8_MARK);
    }
    if (err == 0 && text.size > 0 && memchr(text.bytes, '\0', text.size) != NULL) {
        err = -EILSEQ;
    }
    if (err != 0) {
        file_text_clear(&text);
        return err;
    }
    *ret = text;
    return 0;
}

void file_text_clear(struct file_text *text)
{
    if (text->converted != NULL) {
        explicit_bzero(text->converted, text->size);
        free(text->converted);
    }
    *text = (struct file_text){0};
}

char *file_read_as_utf8(const char *path, size_t max_size, bool *ret_unchanged, int *ret_error)
{
    AUTO_FREE char *content = malloc(max_size + 1); /* The extra byte detects a file that is too long. */
    if (content == NULL) {
        *ret_error = -ENOMEM;
        return NULL;
    }

    ssize_t n_read = file_read(path, content, max_size + 1);
    if (n_read < 0 || (size_t)n_read > max_size) {
        *ret_error = n_read < 0 ? (int)n_read : -EFBIG;
        return NULL;
    }

    CLEANUP(file_text_clear) struct file_text text = {0};
    int err = file_text_decode(content, (size_t)n_read, &text);
    if (err != 0) {
        *ret_error = err;
        return NULL;
    }
    if (ret_unchanged != NULL) {
        *ret_unchanged = text.bytes == content;
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the analyzer does not see the cleanup attribute. */
    char *copy = strndup(text.bytes, text.size);
    if (copy == NULL) {
        *ret_error = -ENOMEM;
    }
    explicit_bzero(content, (size_t)n_read); /* The file may contain passwords. */
    return copy;
}
