/* The file has the syntax of a key file. Its comments name the keys that it replaces, so it loses its effect
 * when an administrator removes those from the key file. */

#include "document/rotated_key.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/data_files.h"
#include "base/file.h"
#include "base/fnv.h"
#include "document/key_text.h"

#define MARK_SIZE 64

struct secret_text
{
    char bytes[KEY_TEXT_MAX + 1];
};

static void wipe_text(struct secret_text *text)
{
    explicit_bzero(text, sizeof *text);
}

static void wipe_keys(struct config_keys *keys)
{
    explicit_bzero(keys, sizeof *keys);
}

static const char *format_path(const struct config *config, const char *name, char ret[PATH_MAX])
{
    return text_format(ret, PATH_MAX, "%s/%s", config->data, name);
}

/* Writes the comment which says that the file replaces `key`. */
static const char *format_mark(const uint8_t key[CONFIG_KEY_SIZE], char ret[MARK_SIZE])
{
    return text_format(ret, MARK_SIZE, "# replaces %016jx\n",
                       (uintmax_t)fnv64_update(FNV64_OFFSET_BASIS, key, CONFIG_KEY_SIZE));
}

static bool has_key(const struct config_keys *keys, const uint8_t key[CONFIG_KEY_SIZE])
{
    FOR_FIRST(other, keys->key, keys->n) {
        if (memcmp(*other, key, CONFIG_KEY_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

int rotated_key_substitute(const struct config *config, struct config_keys *keys,
                           char error[CONFIG_ERROR_SIZE])
{
    CLEANUP(wipe_text) struct secret_text text = {0};
    CLEANUP(wipe_keys) struct config_keys rotated = {0};
    char path[PATH_MAX];
    char why[KEY_TEXT_ERROR_SIZE];
    char mark[MARK_SIZE];
    bool replaces_any = false;

    ssize_t len = file_read(format_path(config, DATA_FILE_ROTATED_KEY, path), text.bytes, KEY_TEXT_MAX);
    if (len < 0 && access(path, F_OK) != 0) {
        return 0; /* If the data directory is unusable, the daemon says so when it opens the store. */
    }
    if (len < 0 || key_text_parse(text.bytes, (size_t)len, &rotated, why) != 0) {
        text_format(error, CONFIG_ERROR_SIZE,
                    "cannot read the rotated key in %.200s: %s; delete that file, and copy the key of "
                    "another node to key-file",
                    path, len < 0 ? file_error((int)-len) : why);
        return -EINVAL;
    }
    FOR_FIRST(key, keys->key, keys->n) {
        if (strstr(text.bytes, format_mark(*key, mark)) != NULL) {
            replaces_any = true;
        } else if (rotated.n < CONFIG_KEYS_MAX && !has_key(&rotated, *key)) {
            memcpy(rotated.key[rotated.n++], *key, CONFIG_KEY_SIZE);
        }
    }
    if (replaces_any) {
        *keys = rotated;
    }
    return 0;
}

int rotated_key_load(const struct config *config, struct config_keys *ret, char error[CONFIG_ERROR_SIZE])
{
    int err = config_load_keys(config->key_file, ret, error);
    if (err != 0) {
        return err;
    }
    return rotated_key_substitute(config, ret, error);
}

static int replace_file(const struct config *config, const char *text)
{
    char new_path[PATH_MAX];
    char path[PATH_MAX];

    format_path(config, DATA_FILE_ROTATED_KEY, path);
    format_path(config, DATA_FILE_UNFINISHED_KEY, new_path);
    return file_replace(path, new_path, text, strlen(text), config->data);
}

int rotated_key_store(const struct config *config, const struct config_keys *keys,
                      char error[CONFIG_ERROR_SIZE])
{
    CLEANUP(wipe_keys) struct config_keys in_key_file = {0};
    CLEANUP(wipe_text) struct secret_text text = {0};
    CLEANUP(wipe_text) struct secret_text digits = {0};
    struct buffer to = buffer_from_array(text.bytes, sizeof text.bytes);

    int err = config_load_keys(config->key_file, &in_key_file, error);
    if (err != 0) {
        return err;
    }
    if (keys->n == 1 && has_key(&in_key_file, keys->key[0])) {
        (void)unlink(format_path(config, DATA_FILE_ROTATED_KEY,
                                 (char[PATH_MAX]){0})); /* If the file stays, its key is retired. */
        return 0;
    }
    FOR_FIRST(key, keys->key, keys->n) {
        buffer_print(&to, "%s\n", hex_format(*key, CONFIG_KEY_SIZE, digits.bytes));
    }
    FOR_FIRST(key, in_key_file.key, in_key_file.n) {
        buffer_append(&to, format_mark(*key, (char[MARK_SIZE]){0}));
    }
    err = replace_file(config, text.bytes);
    if (err != 0) {
        text_format(error, CONFIG_ERROR_SIZE, "cannot store the key in %.200s: %s", config->data,
                    strerror(-err));
    }
    return err;
}
