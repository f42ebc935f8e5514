/* Checks whether this host can become a node, and starts vipd, for `vipctl init` and `vipctl join`.
 *
 * vipd is normally started through its systemd unit. Where systemd does not run, or the files are not at
 * their default paths, the option --start runs vipd as a plain process. */

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check_output.h"
#include "base/data_files.h"
#include "cli/setup/host.h"

#define DEFAULT_CONFIG_PATH "/etc/vipd/vipd.yaml"
#define DEFAULT_DATA_PATH "/var/lib/vipd"
#define UNIT_FILE "lib/systemd/system/vipd.service"
#define OPTION_PATH_BYTES_MAX 1000 /* length limit of the values of --config and --data */
#define EXEC_FAILED_STATUS 127     /* exit status of a child process whose exec() failed */
#define SOCKET_POLL_INTERVAL_MS 100
#define SOCKET_POLLS_MAX 150
#define FATAL_REASON_SIZE 512
#define LOG_TAIL_SIZE 8192
#define CHECK_OUTPUT_SIZE 1024 /* bytes kept of the output of `vipd --check` */

/* Reads a descriptor to its end and closes it. Bytes that do not fit into `output` are discarded. */
static void read_until_eof(int fd, char *output, size_t size)
{
    char discarded[512];
    size_t len = 0;

    for (;;) {
        bool is_full = len + 1 >= size;
        char *destination = is_full ? discarded : output + len;
        size_t capacity = is_full ? sizeof discarded : size - 1 - len;
        ssize_t n = read(fd, destination, capacity);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            break;
        }
        if (!is_full) {
            len += (size_t)n;
        }
    }
    output[len] = '\0';
    close(fd);
}

/* Waits for a child process. Returns its exit status, or -1 if it was killed or could not exec its program.
 */
static int wait_for_exit_status(pid_t pid)
{
    int status;

    while (waitpid(pid, &status, 0) < 0) {
        if (errno != EINTR) {
            return -1;
        }
    }
    if (!WIFEXITED(status) || WEXITSTATUS(status) == EXEC_FAILED_STATUS) {
        return -1;
    }
    return WEXITSTATUS(status);
}

int host_run_program(const char *const *argv, const char *input, char *output, size_t size)
{
    int stdin_pipe[2];
    int stdout_pipe[2] = {-1, -1};

    if (pipe2(stdin_pipe, O_CLOEXEC) < 0) {
        return -1;
    }
    if (output != NULL && pipe2(stdout_pipe, O_CLOEXEC) < 0) {
        close(stdin_pipe[0]);
        close(stdin_pipe[1]);
        return -1;
    }

    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        dup2(stdin_pipe[0], STDIN_FILENO);
        if (output != NULL) {
            dup2(stdout_pipe[1], STDOUT_FILENO);
        }
        execvp(argv[0], (char *const *)(uintptr_t)argv);
        _exit(EXEC_FAILED_STATUS);
    }
    close(stdin_pipe[0]);
    if (output != NULL) {
        close(stdout_pipe[1]);
        output[0] = '\0';
    }
    if (pid < 0) {
        close(stdin_pipe[1]);
        if (output != NULL) {
            close(stdout_pipe[0]);
        }
        return -1;
    }

    /* A write error is ignored: the program may exit without reading its input, and its exit status counts.
     */
    void (*previous_handler)(int) = signal(SIGPIPE, SIG_IGN);
    (void)file_write(stdin_pipe[1], input, input != NULL ? strlen(input) : 0);
    close(stdin_pipe[1]);
    signal(SIGPIPE, previous_handler);

    if (output != NULL) {
        read_until_eof(stdout_pipe[0], output, size);
    }
    return wait_for_exit_status(pid);
}

const char *host_find_output_value(const char *output, const char *key, unsigned index, char *ret,
                                   size_t size)
{
    size_t key_len = strlen(key);

    for (const char *line = output; line != NULL && *line != '\0'; line = strchr(line, '\n')) {
        if (*line == '\n') {
            line++;
        }
        if (strncmp(line, key, key_len) != 0 || line[key_len] != ' ') {
            continue;
        }
        if (index == 0) {
            const char *value = line + key_len + 1;
            return text_format(ret, size, "%.*s", (int)strcspn(value, "\n"), value);
        }
        index--;
    }
    return NULL;
}

char *get_own_executable_path(char ret[PATH_MAX])
{
    ssize_t len = readlink("/proc/self/exe", ret, PATH_MAX - 1);

    ret[MAX(len, 0)] = '\0';
    return ret;
}

/* Searches for vipd relative to this vipctl (in a build tree or an installation), and then in the directories
 * that packages use. The path is made canonical, because messages show it. Returns false if there is no vipd.
 */
static bool find_vipd_executable(char ret[PATH_MAX])
{
    char vipctl_path[PATH_MAX];
    const char *directory = dirname(get_own_executable_path(vipctl_path));
    const char *candidates[] = {FORMAT_TEMP("%s/vipd", directory), FORMAT_TEMP("%s/../sbin/vipd", directory),
                                "/usr/sbin/vipd", "/usr/local/sbin/vipd"};

    FOR_ALL(candidate, candidates) {
        if (access(*candidate, X_OK) == 0 && realpath(*candidate, ret) != NULL) {
            return true;
        }
    }
    return false;
}

bool host_find_installed_file(const struct host *host, const char *name, char ret[PATH_MAX])
{
    const char *vipd_directory = dirname(FORMAT_TEMP("%s", host->vipd));

    return realpath(FORMAT_TEMP("%.3000s/../%.1000s", vipd_directory, name), ret) != NULL;
}

/* Returns whether a file in the data directory shows that this host was a node. An earlier attempt to join
 * (`vipd --join --data`) leaves "credential" and "voters" behind, and a new file system has "lost+found". */
static bool is_node_data_file(const char *name)
{
    static const char *const HARMLESS_NAMES[] = {
        ".", "..", DATA_FILE_CREDENTIAL, DATA_FILE_VOTERS, DATA_DIRECTORY_JOIN, "lost+found"};

    FOR_ALL(harmless, HARMLESS_NAMES) {
        if (streq(name, *harmless)) {
            return false;
        }
    }
    return true;
}

bool host_directory_has_node_data(const char *path)
{
    DIR *dir = opendir(path);
    bool has_data = false;

    if (dir == NULL) {
        return false;
    }
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        if (is_node_data_file(entry->d_name)) {
            has_data = true;
            break;
        }
    }
    closedir(dir);
    return has_data;
}

/* Derives a node name from the first label of the host name, without the characters that a node name cannot
 * have. */
static void derive_node_name_from_hostname(char ret[HOST_NAME_SIZE])
{
    char hostname[256] = "";
    size_t len = 0;

    /* After an error the host name is empty, and the fallback name below is used. */
    (void)gethostname(hostname, sizeof hostname - 1);
    if (streq(hostname, "(none)")) { /* The kernel reports "(none)" if no host name is set. */
        hostname[0] = '\0';
    }
    for (const char *at = hostname; *at != '\0' && *at != '.' && len < HOST_NAME_SIZE - 1; at++) {
        if (isalnum((unsigned char)*at) || (len > 0 && (*at == '-' || *at == '_'))) {
            ret[len++] = *at;
        }
    }
    ret[len] = '\0';
    if (len == 0) {
        strcpy(ret, "node");
    }
}

static bool is_valid_node_or_cluster_name(const char *name)
{
    if (!isalnum((unsigned char)name[0])) {
        return false;
    }
    if (strlen(name) >= HOST_NAME_SIZE) {
        return false;
    }
    if (name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-")] != '\0') {
        return false;
    }
    return strcasecmp(name, "none") != 0 && strcasecmp(name, "all") != 0;
}

/*
 * Validates the value of an option as a node name or cluster name; `kind` is "node" or "cluster". An option
 * that was not given is valid. Returns 0 or an exit code.
 */
static int validate_name_option(struct cli *cli, const char *option, const char *kind)
{
    const char *name = arguments_option(cli, option);

    if (name != NULL && !is_valid_node_or_cluster_name(name)) {
        return complain(cli, ERROR_INVALID_ARGUMENT,
                        "use 1 to 63 letters, digits, '.', '_' and '-', beginning with a letter or digit",
                        "\"%s\" is not a valid name for a %s", name, kind);
    }
    return 0;
}

/* Returns advice for a user who runs init or join on a host that already is a node. */
static const char *choose_hint_for_host_that_is_a_node(const struct host *host)
{
    if (access(host->socket, F_OK) == 0) {
        return "vipctl status shows its state, and vipctl invite prints the join command for the next host";
    }
    if (host->uses_systemd) {
        return "start it with systemctl enable --now vipd";
    }
    return "start it with vipd -c and that file";
}

/*
 * Prints the error that a configuration file already exists, and says which node that file configures.
 * Returns the exit code.
 */
static int report_config_file_exists(struct cli *cli, const struct host *host)
{
    const char *argv[] = {host->vipd, "--check", "-c", host->config, NULL};
    char output[CHECK_OUTPUT_SIZE];

    if (host_run_program(argv, NULL, output, sizeof output) != 0) {
        /* vipd has already printed what is wrong with the file. */
        return complain(cli, ERROR_ALREADY_A_NODE,
                        "if the file belongs to this node, fix the error that vipd reports; otherwise remove "
                        "it with vipctl reset",
                        "the file %s already exists, and vipd rejects it", host->config);
    }
    char *node = strstr(output, CHECK_OUTPUT_VALID_MARKER);
    if (node != NULL) {
        node += strlen(CHECK_OUTPUT_VALID_MARKER);
        node[strcspn(node, ",\n")] = '\0';
    }
    const char *hint = FORMAT_TEMP("%s; to start over, stop vipd and run vipctl reset",
                                   choose_hint_for_host_that_is_a_node(host));
    return complain(cli, ERROR_ALREADY_A_NODE, hint, "this host is already a node: %s defines %s",
                    host->config, node != NULL ? node : "one");
}

/*
 * Rejects a vipd that is installed in a home directory, because vipd.service sets ProtectHome= and systemd
 * would not find the executable. Returns 0 or an exit code.
 */
static int check_systemd_can_execute_vipd(struct cli *cli, const struct host *host)
{
    static const char *const HOME_PREFIXES[] = {"/home/", "/root/", "/run/user/"};
    char unit[PATH_MAX];

    if (!host->uses_systemd) {
        return 0;
    }
    FOR_ALL(prefix, HOME_PREFIXES) {
        if (strncmp(host->vipd, *prefix, strlen(*prefix)) == 0 &&
            host_find_installed_file(host, UNIT_FILE, unit)) {
            return complain(cli, ERROR_START_FAILED, "install vipd under /usr/local, or from its packages",
                            "systemd cannot start %s, because the unit has no access to home directories",
                            host->vipd);
        }
    }
    return 0;
}

/* Rejects a host that has the configuration file or the data of a node. Returns 0 or an exit code. */
static int check_host_is_not_a_node(struct cli *cli, const struct host *host)
{
    if (access(host->config, F_OK) == 0) {
        return report_config_file_exists(cli, host);
    }
    if (host_directory_has_node_data(host->data)) {
        const char *hint = FORMAT_TEMP("restore that node's %.1000s; or, if the data is not needed, run "
                                       "vipctl node remove on its cluster and vipctl reset here",
                                       host->config);
        return complain(cli, ERROR_ALREADY_A_NODE, hint, "%s contains data from when this host was a node",
                        host->data);
    }
    return 0;
}

static bool is_valid_path_option(const char *path)
{
    return path[0] == '/' && strlen(path) <= OPTION_PATH_BYTES_MAX;
}

/* Validates the paths that the user chose, derives the paths of the key file and the log file, and decides
 * whether systemd runs vipd. Returns 0 or an exit code. */
static int derive_file_paths(struct cli *cli, struct host *host)
{
    char config_directory[PATH_MAX];
    char socket_directory[PATH_MAX];

    if (!is_valid_path_option(host->config) || !is_valid_path_option(host->data)) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "begin both paths with /",
                        "--config and --data must be absolute paths of at most 1000 bytes");
    }
    bool has_default_config = streq(host->config, DEFAULT_CONFIG_PATH);
    bool has_default_data = streq(host->data, DEFAULT_DATA_PATH);
    bool has_default_socket = streq(host->socket, VIPD_SOCKET_DEFAULT);

    TEXT_COPY(config_directory, host->config);
    dirname(config_directory);
    TEXT_PRINT(host->key_file, "%.1000s/cluster.key", config_directory);

    TEXT_COPY(socket_directory, host->socket);
    dirname(socket_directory);
    if (!has_default_socket && !streq(config_directory, socket_directory) &&
        access(socket_directory, F_OK) != 0) {
        return complain(cli, ERROR_INVALID_ARGUMENT, "create the directory first, or omit -s",
                        "there is no directory %s for the daemon's socket", socket_directory);
    }

    TEXT_PRINT(host->log, "%.1000s/vipd.log", has_default_config ? "/var/log" : config_directory);
    host->uses_systemd = has_default_config && has_default_data && has_default_socket &&
                         !host->start_requested && access("/run/systemd/system", F_OK) == 0;
    return 0;
}

int host_locate_files(struct cli *cli, struct host *ret)
{
    const char *config = arguments_option(cli, "config");
    const char *data = arguments_option(cli, "data");

    *ret = (struct host){
        .config = config != NULL ? config : DEFAULT_CONFIG_PATH,
        .data = data != NULL ? data : DEFAULT_DATA_PATH,
        .socket = cli->socket != NULL ? cli->socket : VIPD_SOCKET_DEFAULT,
        .start_requested = has_option(cli, "start"),
    };
    int err = derive_file_paths(cli, ret);
    if (err != 0) {
        return err;
    }
    if (geteuid() != 0) {
        return complain(cli, ERROR_NOT_ALLOWED, "become root first: sudo -s, or su -",
                        "vipctl %s must be run as root", cli->command->words);
    }
    return 0;
}

int host_prepare_node_setup(struct cli *cli, struct host *ret)
{
    const char *name = arguments_option(cli, "name");

    int err = validate_name_option(cli, "name", "node");
    if (err != 0) {
        return err;
    }
    err = validate_name_option(cli, "cluster", "cluster");
    if (err != 0) {
        return err;
    }
    err = host_locate_files(cli, ret);
    if (err != 0) {
        return err;
    }
    if (name != NULL) {
        strcpy(ret->node, name);
    } else {
        derive_node_name_from_hostname(ret->node);
    }
    if (!find_vipd_executable(ret->vipd)) {
        return complain(cli, ERROR_NOT_INSTALLED, "install it first: apt install ./vipd_*.deb",
                        "vipd is not installed on this host, only vipctl");
    }
    err = check_systemd_can_execute_vipd(cli, ret);
    if (err != 0) {
        return err;
    }
    if (has_option(cli, "replace")) {
        return 0;
    }
    return check_host_is_not_a_node(cli, ret);
}

void host_print_dry_run(struct cli *cli, const struct host *host, const char *endpoint)
{
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_dry_run_keys(cli, true);
        print_text(cli, "node", host->node);
        if (endpoint != NULL) {
            print_text(cli, "address", endpoint);
        }
        print_close(cli);
        return;
    }
    say(cli, "this host would be node %s", host->node);
    if (endpoint != NULL) {
        say(cli, " at %s", endpoint);
    }
    say(cli, ", with %s; nothing was changed (--dry-run)\n", host->config);
}

/*
 * Extracts the quoted value of one field from a log line, and appends it to `reason`, separated by ": ".
 * `field_prefix` is the text before the value, including the opening quote.
 */
static void append_log_field(const char *line, const char *field_prefix, char reason[FATAL_REASON_SIZE])
{
    const char *at = strstr(line, field_prefix);
    size_t len = strlen(reason);

    if (at == NULL) {
        return;
    }
    if (len > 0) {
        snprintf(reason + len, FATAL_REASON_SIZE - len, ": ");
        len += strlen(": ");
    }
    for (at += strlen(field_prefix); *at != '\0' && *at != '"' && len + 1 < FATAL_REASON_SIZE; at++) {
        if (*at == '\\' && at[1] != '\0') {
            at++;
        }
        reason[len++] = *at;
    }
    reason[len] = '\0';
}

static void read_last_fatal_error_from_journal(char reason[FATAL_REASON_SIZE])
{
    /* Without --sync, journald may not have read vipd's last messages yet. */
    static const char *const SYNC_ARGV[] = {"journalctl", "--sync", NULL};
    /* Without -r, journalctl would print the oldest message of the last minute instead of the newest. */
    static const char *const QUERY_ARGV[] = {
        "journalctl", "-q", "-u", "vipd", "--since=-1min", "-rn1", "-ojson", "VIPD_MSG_ID=fatal", NULL};
    char entry[LOG_TAIL_SIZE] = "";

    /*
     * The user's setting of SYSTEMD_COLORS could put escape sequences into journalctl's JSON output. If one
     * of the following calls fails, the reason stays empty.
     */
    (void)setenv("SYSTEMD_COLORS", "0", 1);
    (void)host_run_program(SYNC_ARGV, NULL, NULL, 0);
    (void)host_run_program(QUERY_ARGV, NULL, entry, sizeof entry);
    append_log_field(entry, "\"VIPD_WHAT\":\"", reason);
    append_log_field(entry, "\"VIPD_ERROR\":\"", reason);
}

static void read_last_fatal_error_from_log_file(const char *path, char reason[FATAL_REASON_SIZE])
{
    char tail[LOG_TAIL_SIZE];
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return;
    }
    off_t size = lseek(fd, 0, SEEK_END);
    off_t offset = size > (off_t)sizeof tail ? size - (off_t)sizeof tail + 1 : 0;
    ssize_t len = pread(fd, tail, sizeof tail - 1, offset);
    if (len <= 0) {
        return;
    }
    tail[len] = '\0';

    const char *last_fatal = NULL;
    for (const char *at = strstr(tail, " fatal: "); at != NULL; at = strstr(at + 1, " fatal: ")) {
        last_fatal = at;
    }
    if (last_fatal != NULL) {
        append_log_field(last_fatal, "(what=\"", reason);
        append_log_field(last_fatal, " error=\"", reason);
    }
}

/* Reads the last fatal error that vipd logged, such as "listening on 10.1.0.1:7400: Address already in use".
 * The result is empty if vipd logged none. */
static void read_last_fatal_error(const struct host *host, char ret[FATAL_REASON_SIZE])
{
    ret[0] = '\0';
    if (host->uses_systemd) {
        read_last_fatal_error_from_journal(ret);
    } else {
        read_last_fatal_error_from_log_file(host->log, ret);
    }
}

static bool is_unit_unknown_to_systemd(void)
{
    static const char *const ARGV[] = {"systemctl", "show", "-PLoadState", "vipd.service", NULL};
    char load_state[64];

    if (host_run_program(ARGV, NULL, load_state, sizeof load_state) != 0) {
        return false;
    }
    return strncmp(load_state, "not-found", strlen("not-found")) == 0;
}

/* Enables and restarts vipd.service. Returns false if systemctl fails. */
static bool enable_and_restart_unit(const struct host *host)
{
    static const char *const RELOAD_ARGV[] = {"systemctl", "daemon-reload", NULL};
    static const char *const RESTART_ARGV[] = {"systemctl", "restart", "vipd.service", NULL};
    const char *unit = "vipd.service";
    char unit_path[PATH_MAX];

    /*
     * An error of the reload is ignored. If the reload was necessary, the next systemctl commands fail too.
     */
    (void)host_run_program(RELOAD_ARGV, NULL, NULL, 0);
    if (is_unit_unknown_to_systemd() && host_find_installed_file(host, UNIT_FILE, unit_path)) {
        /* vipd is installed under a prefix that systemd does not search, so the unit is enabled by its path.
         */
        unit = unit_path;
    }
    const char *enable_argv[] = {"systemctl", "--quiet", "enable", unit, NULL};
    if (host_run_program(enable_argv, NULL, NULL, 0) != 0) {
        return false;
    }
    return host_run_program(RESTART_ARGV, NULL, NULL, 0) == 0;
}

static int start_vipd_with_systemd(struct cli *cli, const struct host *host)
{
    char reason[FATAL_REASON_SIZE];

    if (enable_and_restart_unit(host)) {
        return 0;
    }
    read_last_fatal_error(host, reason);
    return complain(
        cli, ERROR_START_FAILED,
        "see journalctl -u vipd; the files were kept, so you can continue with systemctl enable --now vipd",
        "systemd could not start vipd%s%s", reason[0] != '\0' ? ": " : "", reason);
}

static int start_vipd_as_process(struct cli *cli, struct host *host)
{
    int log_fd = open(host->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0640);

    if (log_fd < 0) {
        return complain(cli, ERROR_FILE_ERROR, NULL, "%s: %s", host->log, strerror(errno));
    }
    fflush(cli->out);
    host->pid = fork();
    if (host->pid == 0) {
        int null_fd = open("/dev/null", O_RDONLY);
        setsid();
        dup2(null_fd, STDIN_FILENO);
        dup2(log_fd, STDOUT_FILENO);
        dup2(log_fd, STDERR_FILENO);
        if (chdir("/") == 0) {
            execl(host->vipd, "vipd", "-c", host->config, (char *)NULL);
        }
        _exit(EXEC_FAILED_STATUS);
    }
    close(log_fd);
    if (host->pid < 0) {
        return complain(cli, ERROR_FAILED, NULL, "starting vipd: %s", strerror(errno));
    }
    return 0;
}

int host_check_daemon_is_alive(struct cli *cli, struct host *host)
{
    char reason[FATAL_REASON_SIZE];
    int status;

    if (host->pid <= 0) {
        return 0;
    }
    if (waitpid(host->pid, &status, WNOHANG) != host->pid) {
        return 0;
    }
    host->pid = 0;
    read_last_fatal_error(host, reason);
    const char *hint =
        FORMAT_TEMP("see %.1000s; the files were kept, so you can continue with %.1000s -c %.1000s",
                    host->log, host->vipd, host->config);
    return complain(cli, ERROR_START_FAILED, hint, "vipd exited immediately%s%s",
                    reason[0] != '\0' ? ": " : "", reason);
}

static int wait_for_control_socket(struct cli *cli, struct host *host)
{
    for (int n_polls = 0; access(host->socket, F_OK) < 0; n_polls++) {
        int err = host_check_daemon_is_alive(cli, host);
        if (err != 0) {
            return err;
        }
        if (n_polls == SOCKET_POLLS_MAX) {
            return complain(cli, ERROR_TIMEOUT, host->uses_systemd ? "journalctl -u vipd" : host->log,
                            "vipd was started, but does not answer");
        }
        (void)poll(NULL, 0, SOCKET_POLL_INTERVAL_MS);
    }
    return 0;
}

int host_start_daemon(struct cli *cli, struct host *host)
{
    int err;

    if (host->uses_systemd) {
        err = start_vipd_with_systemd(cli, host);
    } else if (host->start_requested) {
        err = start_vipd_as_process(cli, host);
    } else {
        if (!is_json(cli)) {
            say(cli,
                "Now start vipd:  %s -c %s\n"
                "(systemd does not manage vipd on this host; --start would have started it for you)\n",
                host->vipd, host->config);
        }
        return HOST_NOT_STARTED;
    }
    if (err != 0) {
        return err;
    }
    return wait_for_control_socket(cli, host);
}
