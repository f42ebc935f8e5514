/* Reads and writes small files. See files.h. */

#include "kubernetes/pod/files.h"

#include <sys/stat.h>

#include "base/file.h"
#include "kubernetes/support/memory.h"
#include "kubernetes/support/say.h"

static const char *const ROLE_WORDS[] = {
    [ROLE_WAITING] = "waiting", [ROLE_PREPARING] = "preparing",   [ROLE_RUNNING] = "running",
    [ROLE_RETIRED] = "retired", [ROLE_CONTROLLER] = "controller",
};
static_assert(countof(ROLE_WORDS) == ROLE_CONTROLLER + 1, "each role has a word");

enum role files_read_role(void)
{
    char word[16];

    files_read_line(ROLE_FILE, word, sizeof word);
    for (size_t role = 0; role < countof(ROLE_WORDS); role++) {
        if (streq(word, ROLE_WORDS[role])) {
            return (enum role)role;
        }
    }
    return ROLE_WAITING;
}

void files_write_role(enum role role)
{
    if (role != files_read_role() || !files_exists(ROLE_FILE)) {
        (void)files_write(ROLE_FILE, ROLE_WORDS[role]); /* The supervisor repeats this call. */
    }
}

void files_write_flag(const char *path, bool is_set)
{
    if (!is_set) {
        files_remove(path);
    } else if (!files_exists(path)) {
        (void)files_write(path, ""); /* The supervisor repeats this call. */
    }
}

bool files_read_line(const char *path, char *ret, size_t size)
{
    ssize_t len = file_read(path, ret, size - 1);

    ret[MAX(len, 0)] = '\0';
    ret[strcspn(ret, "\n")] = '\0';
    return ret[0] != '\0';
}

static int replace_file(const char *path, const char *text)
{
    bool is_on_host = strncmp(path, HOST_DIRECTORY, strlen(HOST_DIRECTORY)) == 0;
    AUTO_FREE char *temporary = must_format("%s.new", path);
    AUTO_FREE char *line = must_format("%s\n", text);

    return file_replace(path, temporary, line, strlen(line), is_on_host ? HOST_DIRECTORY : nullptr);
}

bool files_write(const char *path, const char *text)
{
    int err = replace_file(path, text);

    if (err != 0) {
        say("cannot write %s: %s", path, strerror(-err));
    }
    return err == 0;
}

bool files_exists(const char *path)
{
    return access(path, F_OK) == 0;
}

void files_remove(const char *path)
{
    if (unlink(path) < 0 && errno != ENOENT) {
        say("cannot delete %s: %s", path, strerror(errno));
    }
}

bool files_is_mount_stale(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 && status.st_nlink == 0;
}
