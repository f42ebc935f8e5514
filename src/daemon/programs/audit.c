/* Examines the programs in hooks-dir and checks-dir, and their settings; see audit.h. */

#include "daemon/programs/audit.h"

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

#define AUDITED_PROGRAMS_MAX 32
#define SCAN_INTERVAL_MS 30000
#define SHORT_SCAN_INTERVAL_MS 2000 /* after a fault was found, which somebody may be fixing */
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

struct audited_program
{
    char name[HOOK_PROGRAM_SIZE]; /* "" if the entry is free */
    char why[CHILD_WHY_SIZE]; /* why the program cannot be run; "" if it can, or if that is not known yet */
    uint64_t started_ms;
    struct child *child;
};

struct audit
{
    const struct context *context;
    struct hooks *hooks;
    struct secret_scan scan;
    struct audited_program programs[AUDITED_PROGRAMS_MAX];
};

/* ---------------------------------------------------------------- Scanning settings for exposed secrets */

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

static void start_scan_if_due(struct secret_scan *scan)
{
    bool has_finding = scan->exposed_path[0] != '\0';
    /* A change of the configuration often comes with a new program and its settings. */
    bool may_have_changed = has_finding || scan->revision != scan->context->table->revision;
    uint64_t interval_ms = may_have_changed ? SHORT_SCAN_INTERVAL_MS : SCAN_INTERVAL_MS;
    bool is_due = scan->started_ms == 0 || daemon_now_ms() >= scan->started_ms + interval_ms;

    if (is_due && scan->child == NULL && !context_is_closed(scan->context)) {
        start_scan(scan);
    }
}

/* ---------------------------------------------------------------- Verifying that programs can be run */

/* Makes the launcher stop after it has found and verified the program, just as for a real run. */
static bool skip_execution(const char *path)
{
    return false;
}

static void on_verification_ended(void *ud, const struct child_result *result)
{
    struct audited_program *program = ud;

    if (result->passed) {
        program->why[0] = '\0';
    } else if (result->end == CHILD_TIMED_OUT) {
        TEXT_COPY(program->why, "the disk that holds hooks-dir is not responding");
    } else {
        TEXT_COPY(program->why, result->output);
    }
}

static void on_verification_process_gone(void *ud)
{
    struct audited_program *program = ud;

    program->child = NULL;
}

/* Returns the purpose that the table gives to the program `name` in hooks-dir. */
static enum program_purpose find_purpose(const struct table *table, const char *name)
{
    if (streq(table->pair.arbiter, name)) {
        return PURPOSE_ARBITER;
    }
    FOR_USED_VIPS(slot, vip, table) {
        if (streq(vip->settings.attach, name)) {
            return PURPOSE_PROVIDER;
        }
    }
    return PURPOSE_OTHER;
}

static void start_verification(const struct context *context, struct audited_program *program)
{
    static const struct child_ops OPS = {.ended = on_verification_ended,
                                         .gone = on_verification_process_gone};
    char path[PATH_MAX];
    const struct child_spec spec = {
        .program = {.path = path,
                    .trusted = true,
                    .purpose = find_purpose(context->table, program->name),
                    .only_if = skip_execution},
        .timeout_ms = SCAN_TIMEOUT_MS,
    };

    program->started_ms = daemon_now_ms();
    if (!hooks_make_path(context->config, program->name, path)) {
        TEXT_COPY(program->why, HOOKS_NO_PROGRAM);
        return;
    }
    /* An error is ignored, because the next attempt follows after the usual interval. */
    (void)!child_start(&program->child, context->launcher, &spec, &OPS, program);
}

/* Returns the program's entry. A new one replaces the oldest idle entry. Returns NULL if none is idle. */
static struct audited_program *find_or_add_program(struct audit *audit, const char *name)
{
    struct audited_program *oldest = NULL;

    FOR_ALL(program, audit->programs) {
        if (streq(program->name, name)) {
            return program;
        }
        if (program->child == NULL && (oldest == NULL || program->started_ms < oldest->started_ms)) {
            oldest = program;
        }
    }
    if (oldest != NULL) {
        *oldest = (struct audited_program){0};
        TEXT_COPY(oldest->name, name);
    }
    return oldest;
}

/* Starts to verify the program if the last result is old. Returns that result: why it cannot be run, or "".
 */
static const char *poll_program(struct audit *audit, const char *name)
{
    struct audited_program *program = find_or_add_program(audit, name);

    if (program == NULL) {
        return "";
    }
    uint64_t interval_ms = program->why[0] != '\0' ? SHORT_SCAN_INTERVAL_MS : SCAN_INTERVAL_MS;
    bool is_due = program->started_ms == 0 || daemon_now_ms() >= program->started_ms + interval_ms;
    if (is_due && program->child == NULL && !context_is_closed(audit->context)) {
        start_verification(audit->context, program);
    }
    return program->why;
}

static bool can_run_program(const void *ud, const char *name, char *ret_why, size_t size)
{
    struct audit *audit = (struct audit *)ud; /* audit_get_api_callbacks() got it without const. */

    text_copy(ret_why, size, poll_program(audit, name));
    return ret_why[0] == '\0';
}

/* ---------------------------------------------------------------- Polling, and the module's life cycle */

void audit_poll(struct audit *audit)
{
    const struct table *table = audit->context->table;
    const char *previous = "";

    if (!hooks_are_busy(audit->hooks)) {
        start_scan_if_due(&audit->scan);
    }
    FOR_USED_VIPS(slot, vip, table) {
        for (int point = 0; point < HOOK_POINTS_N; point++) {
            const struct hook *hook = table_hook(table, vip, (enum hook_point)point);
            if (hook != NULL && !streq(hook->program, previous)) {
                previous = hook->program;
                poll_program(audit, hook->program);
            }
        }
        if (vip_is_attached(vip)) {
            poll_program(audit, vip->settings.attach);
        }
    }
    if (pair_get_arbiter_kind(&table->pair) == ARBITER_PROGRAM) {
        poll_program(audit, table->pair.arbiter);
    }
}

static bool get_last_hook_run(const void *ud, int vip, enum hook_point point, struct api_hook *ret)
{
    const struct audit *audit = ud;
    const struct api_hooks runs = hooks_get_api_callbacks(audit->hooks);

    return runs.last(runs.ud, vip, point, ret);
}

struct api_hooks audit_get_api_callbacks(struct audit *audit)
{
    struct api_hooks callbacks = hooks_get_api_callbacks(audit->hooks);

    if (!hooks_are_busy(audit->hooks)) {
        start_scan_if_due(&audit->scan);
    }
    callbacks.ud = audit;
    callbacks.last = get_last_hook_run;
    callbacks.fit = can_run_program;
    callbacks.exposed_secret = audit->scan.exposed_path[0] != '\0' ? audit->scan.exposed_path : NULL;
    return callbacks;
}

struct audit *audit_new(const struct context *context, struct hooks *hooks)
{
    struct audit *audit = daemon_alloc(sizeof *audit);

    audit->context = context;
    audit->hooks = hooks;
    audit->scan.context = context;
    return audit;
}

void audit_close(struct audit *audit)
{
    FOR_ALL(program, audit->programs) {
        child_abandon(program->child);
        program->child = NULL;
    }
    child_abandon(audit->scan.child);
    audit->scan.child = NULL;
}

void audit_free(struct audit *audit)
{
    free(audit);
}
