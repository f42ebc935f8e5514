/* Scans the files in hooks-dir and checks-dir, and the credentials of notifications, for exposed secrets. */

#include "daemon/programs/secret_scan.h"

#include <dirent.h>
#include <fcntl.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "io/control/access.h"
#include "io/process/child.h"

#define SCAN_INTERVAL_MS 30000
#define SHORT_SCAN_INTERVAL_MS 2000 /* after a secret was found, which somebody may be fixing */
#define SCAN_TIMEOUT_MS 5000
#define FOLDER_ENTRIES_MAX 4096
#define SCANNED_BYTES_MAX 16384 /* bytes that are read from each file */
#define ANY_EXECUTE_BIT (S_IXUSR | S_IXGRP | S_IXOTH)
#define EXIT_FOUND 3

#define SETTING(name_end) "^[[:alnum:]_. \t-]*(" name_end ")[ \t]*[=:][ \t]*"
/* This matches a line like `token=...` or `DB_PASSWORD: ...`. */
#define SECRET_SETTING                                                                                       \
    SETTING("token|secret|(secret|secret_access|api)[_-]?key|password|passwd|passphrase") "[^[:space:]]"
/* This matches `ETCDCTL_USER=name:password`. In other settings, such a value may be a user and a group. */
#define ETCD_LOGIN SETTING("etcdctl_user") "[^[:space:]:]+:[^[:space:]]"
#define URL_WITH_PASSWORD "^[^#]*://[^[:space:]:/@]*:[^[:space:]/@$]+@"
#define PRIVATE_KEY "^-----BEGIN [[:alnum:] ]*PRIVATE KEY-----"
#define SECRET_LINE SECRET_SETTING "|" ETCD_LOGIN "|" URL_WITH_PASSWORD "|" PRIVATE_KEY

/* The child process reads this struct from its standard input. */
struct scan_request
{
    char control_group[NAME_SIZE];
    char hooks_dir[PATH_MAX];
    char checks_dir[PATH_MAX];
    char credentials[PATH_MAX];
};

struct secret_scan
{
    const struct context *context;
    struct child *child;
    uint64_t started_ms;
    uint64_t revision; /* the revision of the cluster configuration at the last scan's start */
    char exposed_path[CHILD_OUTPUT_KEPT + 1];
};

/*
 * Returns whether the file's mode gives a permission, such as reading, to everybody or to the group
 * `readers`. `other_bit` and `group_bit` are the mode bits of that permission, such as S_IROTH and S_IRGRP.
 */
static bool mode_permits_others_or_group(const struct stat *file, gid_t readers, mode_t other_bit,
                                         mode_t group_bit)
{
    return (file->st_mode & other_bit) != 0 || (file->st_gid == readers && (file->st_mode & group_bit) != 0);
}

static bool is_exposed_file(const struct stat *file, gid_t readers)
{
    return S_ISREG(file->st_mode) && mode_permits_others_or_group(file, readers, S_IROTH, S_IRGRP);
}

static bool contains_secret(const char *path, const regex_t *secret_line)
{
    char text[SCANNED_BYTES_MAX + 1];
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    ssize_t len = read(fd, text, SCANNED_BYTES_MAX);
    close(fd);
    if (len < 0) {
        return false;
    }
    text[len] = '\0';
    return regexec(secret_line, text, 0, NULL, 0) == 0;
}

/* Searches a folder of programs. The programs themselves are skipped, because their variables look like
 * settings. Returns whether it has found an exposed secret, and stores the file's path in `ret_path`. */
static bool find_exposed_secret_in_folder(const char *folder, gid_t readers, const regex_t *secret_line,
                                          char ret_path[PATH_MAX])
{
    struct stat file;

    if (stat(folder, &file) < 0 || !mode_permits_others_or_group(&file, readers, S_IXOTH, S_IXGRP)) {
        return false;
    }
    DIR *entries = opendir(folder);
    if (entries == NULL) {
        return false;
    }
    bool is_found = false;
    for (int i = 0; i < FOLDER_ENTRIES_MAX && !is_found; i++) {
        const struct dirent *entry = readdir(entries);
        if (entry == NULL) {
            break;
        }
        text_format(ret_path, PATH_MAX, "%s/%s", folder, entry->d_name);
        if (stat(ret_path, &file) < 0 || !is_exposed_file(&file, readers)) {
            continue;
        }
        const char *suffix = strrchr(entry->d_name, '.');
        bool is_program =
            (file.st_mode & ANY_EXECUTE_BIT) != 0 && (suffix == NULL || !streq(suffix, ".conf"));
        is_found = !is_program && contains_secret(ret_path, secret_line);
    }
    closedir(entries);
    return is_found;
}

static bool read_request(struct scan_request *ret)
{
    size_t len = 0;

    while (len < sizeof *ret) {
        ssize_t n_read = read(STDIN_FILENO, (char *)ret + len, sizeof *ret - len);
        if (n_read <= 0) {
            return false;
        }
        len += (size_t)n_read;
    }
    return true;
}

/* Runs in the child process. Prints the path of the first exposed secret, and returns the exit status. */
static int run_scan(const char *unused_path)
{
    struct scan_request request;
    char path[PATH_MAX];
    struct stat file;
    regex_t secret_line;

    if (!read_request(&request)) {
        return EXIT_FAILURE;
    }
    gid_t readers = access_group(request.control_group);
    if (stat(request.credentials, &file) == 0 && is_exposed_file(&file, readers)) {
        dprintf(STDOUT_FILENO, "%s", request.credentials);
        return EXIT_FOUND;
    }
    if (regcomp(&secret_line, SECRET_LINE, REG_EXTENDED | REG_ICASE | REG_NEWLINE | REG_NOSUB) != 0) {
        return EXIT_FAILURE;
    }
    bool is_found = find_exposed_secret_in_folder(request.hooks_dir, readers, &secret_line, path) ||
                    find_exposed_secret_in_folder(request.checks_dir, readers, &secret_line, path);
    regfree(&secret_line);
    if (!is_found) {
        return EXIT_SUCCESS;
    }
    dprintf(STDOUT_FILENO, "%s", path);
    return EXIT_FOUND;
}

static void on_scan_ended(void *ud, const struct child_result *result)
{
    struct secret_scan *scan = ud;

    if (result->passed) {
        scan->exposed_path[0] = '\0';
    } else if (result->end == CHILD_EXITED && result->code == EXIT_FOUND) {
        TEXT_COPY(scan->exposed_path, result->output);
    }
}

static void on_scan_process_gone(void *ud)
{
    struct secret_scan *scan = ud;

    scan->child = NULL;
}

static void start_scan(struct secret_scan *scan)
{
    static const struct child_ops OPS = {.ended = on_scan_ended, .gone = on_scan_process_gone};
    const struct config *config = scan->context->config;
    struct scan_request request = {0};

    TEXT_COPY(request.control_group, config->control_group);
    TEXT_COPY(request.hooks_dir, config->hooks_dir);
    TEXT_COPY(request.checks_dir, config->checks_dir);
    TEXT_COPY(request.credentials, config->notify.credentials);
    const struct child_spec spec = {
        .program = {.path = config->hooks_dir, .instead = run_scan},
        .input = (const char *)&request,
        .input_len = sizeof request,
        .timeout_ms = SCAN_TIMEOUT_MS,
    };
    scan->started_ms = daemon_now_ms();
    scan->revision = scan->context->table->revision;
    /* An error is ignored, because the next scan follows after the usual interval. */
    (void)!child_start(&scan->child, scan->context->launcher, &spec, &OPS, scan);
}

const char *secret_scan_poll(struct secret_scan *scan, bool may_start)
{
    bool has_finding = scan->exposed_path[0] != '\0';
    /* A change of the configuration often comes with a new program and its settings. */
    bool may_have_changed = has_finding || scan->revision != scan->context->table->revision;
    uint64_t interval_ms = may_have_changed ? SHORT_SCAN_INTERVAL_MS : SCAN_INTERVAL_MS;
    bool is_due = scan->started_ms == 0 || daemon_now_ms() >= scan->started_ms + interval_ms;

    if (may_start && is_due && scan->child == NULL && !context_is_closed(scan->context)) {
        start_scan(scan);
    }
    return has_finding ? scan->exposed_path : NULL;
}

struct secret_scan *secret_scan_new(const struct context *context)
{
    struct secret_scan *scan = daemon_alloc(sizeof *scan);

    scan->context = context;
    return scan;
}

void secret_scan_close(struct secret_scan *scan)
{
    child_abandon(scan->child);
    scan->child = NULL;
}

void secret_scan_free(struct secret_scan *scan)
{
    free(scan);
}
