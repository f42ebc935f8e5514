/* What vipctl init and join do on this host: look whether it can become a node, and start vipd: by its unit; or, where no systemd runs or the files are
 * elsewhere, as a process of its own with --start. */

#include <poll.h>
#include <ctype.h>
#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/host.h"

#define CONFIG "/etc/vipd/vipd.yaml"
#define DATA "/var/lib/vipd"

/* --------------------------------------------------------------------------------------------------------- programs */

static void drain(int fd, char *output, size_t size)
{
    char rest[512];
    size_t len = 0;

    for (;;) {
        bool full = len + 1 >= size;
        ssize_t n = read(fd, full ? rest : output + len, full ? sizeof rest : size - 1 - len);
        if (n == 0 || (n < 0 && errno != EINTR)) {
            break;
        }
        len += n > 0 && !full ? (size_t)n : 0;
    }
    output[len] = '\0';
    close(fd);
}

int host_run(const char *const *words, const char *input, char *output, size_t size)
{
    int in[2], out[2] = { -1, -1 }, status;

    if (pipe2(in, O_CLOEXEC) < 0) {
        return -1;
    }
    if (output != NULL && pipe2(out, O_CLOEXEC) < 0) {
        close(in[0]);
        close(in[1]);
        return -1;
    }
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        dup2(in[0], STDIN_FILENO);
        if (output != NULL) {
            dup2(out[1], STDOUT_FILENO);
        }
        execvp(words[0], (char *const *)(uintptr_t)words);
        _exit(127);
    }
    close(in[0]);
    if (output != NULL) {
        close(out[1]);
        output[0] = '\0';
    }
    if (pid < 0) {
        close(in[1]);
        if (output != NULL) {
            close(out[0]);
        }
        return -1;
    }
    void (*before)(int) = signal(SIGPIPE, SIG_IGN);
    (void)file_write(in[1], input, input != NULL ? strlen(input) : 0);
    close(in[1]);
    signal(SIGPIPE, before);
    if (output != NULL) {
        drain(out[0], output, size);
    }
    while (waitpid(pid, &status, 0) < 0) {
        if (errno != EINTR) {
            return -1;
        }
    }
    return WIFEXITED(status) && WEXITSTATUS(status) != 127 ? WEXITSTATUS(status) : -1;
}

const char *host_line(const char *text, const char *word, unsigned n, char *ret, size_t size)
{
    size_t len = strlen(word);

    for (const char *line = text; line != NULL && *line != '\0'; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, word, len) == 0 && line[len] == ' ' && n-- == 0) {
            return text_format(ret, size, "%.*s", (int)strcspn(line + len + 1, "\n"), line + len + 1);
        }
    }
    return NULL;
}

/* ---------------------------------------------------------------------------------------------------- what is there */

char *own_path(char ret[PATH_MAX])
{
    ssize_t len = readlink("/proc/self/exe", ret, PATH_MAX - 1);

    ret[MAX(len, 0)] = '\0';
    return ret;
}

/* vipd beside this vipctl, as built or as installed; or where packages put it. */
static bool find_vipd(char ret[PATH_MAX])
{
    const char *folder = dirname(own_path((char[PATH_MAX]){ 0 }));
    const char *places[] = { PHRASE("%s/vipd", folder), PHRASE("%s/../sbin/vipd", folder), "/usr/sbin/vipd", "/usr/local/sbin/vipd" };

    FOR_ALL(place, places) {
        if (access(*place, X_OK) == 0 && realpath(*place, ret) != NULL) { /* it is shown */
            return true;
        }
    }
    return false;
}

bool host_installed(const struct host *host, const char *name, char ret[PATH_MAX])
{
    return realpath(PHRASE("%.3000s/../%.1000s", dirname(PHRASE("%s", host->vipd)), name), ret) != NULL;
}

/* But for the credential of a host that asked to join before (vipd --join --data), and for what a new file system has. */
static bool is_empty(const char *path)
{
    static const char *const others[] = { ".", "..", "credential", "voters", "lost+found" };
    DIR *dir = opendir(path);
    bool empty = true;

    for (struct dirent *entry; dir != NULL && empty && (entry = readdir(dir)) != NULL;) {
        empty = false;
        FOR_ALL(other, others) {
            empty = empty || streq(entry->d_name, *other);
        }
    }
    if (dir != NULL) {
        closedir(dir);
    }
    return empty;
}

/* The host's own name, as far as a node can have it. */
static void name_node(char ret[HOST_NAME_SIZE])
{
    char name[256] = "";
    size_t len = 0;

    (void)gethostname(name, sizeof name - 1);
    if (streq(name, "(none)")) { /* as the kernel calls a host that has none */
        name[0] = '\0';
    }
    for (const char *at = name; *at != '\0' && *at != '.' && len < HOST_NAME_SIZE - 1; at++) {
        if (isalnum((unsigned char)*at) || (len > 0 && (*at == '-' || *at == '_'))) {
            ret[len++] = *at;
        }
    }
    ret[len] = '\0';
    if (len == 0) {
        strcpy(ret, "node");
    }
}

/* 0; or the complaint that the option's value is no name for a node or a cluster. */
static int check_name(struct cli *cli, const char *option, const char *of)
{
    const char *name = arguments_option(cli, option);
    bool good = name == NULL || (isalnum((unsigned char)name[0]) && strlen(name) < HOST_NAME_SIZE &&
                                 name[strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-")] == '\0' &&
                                 strcasecmp(name, "none") != 0 && strcasecmp(name, "all") != 0);

    return good ? 0
                : complain(cli, VIPD_USAGE, "1 to 63 letters, digits, '.', '_' and '-', the first a letter or digit",
                           "\"%s\" is no name for a %s", name, of);
}

/* There is a node's file: whose it is, and what to do. */
static int refuse_file(struct cli *cli, const struct host *host)
{
    const char *words[] = { host->vipd, "--check", "-c", host->config, NULL };
    char what[1024];

    if (host_run(words, NULL, what, sizeof what) != 0) { /* it has said why */
        return complain(cli, VIPD_CONFLICT, "if it is this node's, mend what vipd says of it; else remove it, and this command makes a new one",
                        "there is a file %s already, which vipd does not take", host->config);
    }
    char *node = strstr(what, "node ");
    if (node != NULL) {
        node[strcspn(node, ",\n")] = '\0';
    }
    return complain(cli, VIPD_CONFLICT, PHRASE("%s; to begin anew, stop vipd and remove %.1000s and all in %.1000s",
             access(host->socket, F_OK) == 0 ? "vipctl status tells how it is, and vipctl invite prints the line for the next host"
             : host->systemd                 ? "systemctl enable --now vipd starts it"
                                             : "start it with vipd -c and that file",
             host->config, host->data), "this host is a node already: %s has %s", host->config, node != NULL ? node : "one");
}

/* The unit has ProtectHome=: systemd would find no program there. */
static int check_place(struct cli *cli, const struct host *host)
{
    static const char *const HOMES[] = { "/home/", "/root/", "/run/user/" };
    char unit[PATH_MAX];

    for (size_t i = 0; i < LENGTH(HOMES) && host->systemd; i++) {
        if (strncmp(host->vipd, HOMES[i], strlen(HOMES[i])) == 0 && host_installed(host, "lib/systemd/system/vipd.service", unit)) {
            return complain(cli, VIPD_FAILED, "install it below /usr/local, or from its packages",
                            "systemd does not start %s, as its unit sees no home folders", host->vipd);
        }
    }
    return 0;
}

/* It is a node already, or was one. */
static int check_free(struct cli *cli, const struct host *host)
{
    if (access(host->config, F_OK) == 0) {
        return refuse_file(cli, host);
    }
    if (!is_empty(host->data)) {
        return complain(cli, VIPD_CONFLICT, PHRASE("put that node's %.1000s back, or, when nobody needs that data: vipctl node remove on its cluster, and here rm -r %.1000s/*",
                 host->config, host->data), "%s has the data of a node that this host was", host->data);
    }
    return 0;
}

static int place_files(struct cli *cli, struct host *host)
{
    char folder[PATH_MAX], socket_folder[PATH_MAX];

    if (host->config[0] != '/' || host->data[0] != '/' || strlen(host->config) > 1000 || strlen(host->data) > 1000) {
        return complain(cli, VIPD_USAGE, "begin them with /", "--config and --data are absolute paths of up to 1000 bytes");
    }
    TEXT_COPY(folder, host->config);
    dirname(folder);
    TEXT_PRINT(host->key_file, "%.1000s/cluster.key", folder);
    bool usual = streq(host->config, CONFIG);
    TEXT_COPY(socket_folder, host->socket);
    dirname(socket_folder);
    if (!streq(host->socket, VIPD_SOCKET_DEFAULT) && !streq(folder, socket_folder) && access(socket_folder, F_OK) != 0) {
        return complain(cli, VIPD_USAGE, "make it first, or leave -s out", "there is no directory %s for the daemon's socket", socket_folder);
    }
    TEXT_PRINT(host->log, "%.1000s/vipd.log", usual ? "/var/log" : folder);
    host->systemd = usual && streq(host->data, DATA) && streq(host->socket, VIPD_SOCKET_DEFAULT) && !host->start &&
                    access("/run/systemd/system", F_OK) == 0;
    return 0;
}

int host_open(struct cli *cli, struct host *ret)
{
    const char *name = arguments_option(cli, "name"), *config = arguments_option(cli, "config");
    const char *data = arguments_option(cli, "data");

    *ret = (struct host){ .config = config != NULL ? config : CONFIG, .data = data != NULL ? data : DATA,
                          .socket = cli->socket != NULL ? cli->socket : VIPD_SOCKET_DEFAULT,
                          .start = has_option(cli, "start") };
    int r = check_name(cli, "name", "node");
    r = r != 0 ? r : check_name(cli, "cluster", "cluster");
    if (r != 0) {
        return r;
    }
    if (name != NULL) {
        strcpy(ret->node, name);
    } else {
        name_node(ret->node);
    }
    r = place_files(cli, ret);
    if (r != 0) {
        return r;
    }
    if (geteuid() != 0) {
        return complain(cli, VIPD_FAILED, "become root first: sudo -s, or su -", "vipctl %s has to be run as root", cli->command->words);
    }
    if (!find_vipd(ret->vipd)) {
        return complain(cli, VIPD_FAILED, "install it first: apt install ./vipd_*.deb", "there is no vipd on this host, only vipctl");
    }
    r = check_place(cli, ret);
    return r != 0 ? r : check_free(cli, ret);
}

int host_tried(struct cli *cli, const struct host *host, const char *at)
{
    if (is_json(cli)) {
        print_open(cli, NULL, '{');
        print_bool(cli, "dry_run", true);
        print_text(cli, "node", host->node);
        if (at != NULL) {
            print_text(cli, "address", at);
        }
        print_close(cli);
    } else {
        say(cli, "this host would be node %s%s%s, with %s; nothing was changed (--dry-run)\n", host->node, at != NULL ? " at " : "",
               at != NULL ? at : "", host->config);
    }
    return 0;
}

/* --------------------------------------------------------------------------------------------------------- its start */

#define ANSWER_LOOKS 150 /* for its socket, 100 ms apart */
#define REASON_SIZE 512

/* ----------------------------------------------------------------------------------------------------- why it ended */

/* Adds the value of a field of a log's line, which is in quotes, to what is there. */
static void add_field(const char *line, const char *field, char ret[REASON_SIZE])
{
    const char *at = strstr(line, field);
    size_t len = strlen(ret);

    if (at == NULL) {
        return;
    }
    len += len > 0 ? (size_t)snprintf(ret + len, REASON_SIZE - len, ": ") : 0;
    for (at += strlen(field); *at != '\0' && *at != '"' && len + 1 < REASON_SIZE; at++) {
        at += *at == '\\' && at[1] != '\0';
        ret[len++] = *at;
    }
    ret[len] = '\0';
}

/* The last words of a vipd that cannot go on: ": listening on 10.1.0.1:7400: Address already in use", or "" where it left none. */
static void find_reason(const struct host *host, char ret[REASON_SIZE])
{
    static const char *const SYNC[] = { "journalctl", "--sync", NULL }; /* it may not have read them yet */
    static const char *const JOURNAL[] = { "journalctl", "-q", "-u", "vipd", "--since=-1min", "-rn1", /* without -r the oldest since then */
                                          "-ojson", "VIPD_MSG_ID=fatal", NULL };
    char text[8192] = "";

    ret[0] = '\0';
    if (host->systemd) {
        (void)setenv("SYSTEMD_COLORS", "0", 1); /* what a user has there would be in the JSON, too */
        (void)host_run(SYNC, NULL, NULL, 0);
        (void)host_run(JOURNAL, NULL, text, sizeof text);
        add_field(text, "\"VIPD_WHAT\":\"", ret);
        add_field(text, "\"VIPD_ERROR\":\"", ret);
        return;
    }
    AUTO_CLOSE int log = open(host->log, O_RDONLY | O_CLOEXEC);
    off_t size = log < 0 ? 0 : lseek(log, 0, SEEK_END);
    ssize_t n = log < 0 ? 0 : pread(log, text, sizeof text - 1, size > (off_t)sizeof text ? size - (off_t)sizeof text + 1 : 0);
    text[n > 0 ? n : 0] = '\0';
    const char *last = NULL;
    for (const char *at = text; (at = strstr(at, " fatal: ")) != NULL; at++) {
        last = at;
    }
    if (last != NULL) {
        add_field(last, "(what=\"", ret);
        add_field(last, " error=\"", ret);
    }
}

/* ------------------------------------------------------------------------------------------------------- its start */

static int start_unit(struct cli *cli, const struct host *host)
{
    static const char *const RELOAD[] = { "systemctl", "daemon-reload", NULL };
    static const char *const KNOWN[] = { "systemctl", "show", "-PLoadState", "vipd.service", NULL };
    static const char *const START[] = { "systemctl", "restart", "vipd.service", NULL };

    const char *enable[] = { "systemctl", "--quiet", "enable", "vipd.service", NULL };
    char reason[REASON_SIZE], state[64], unit[PATH_MAX];

    (void)host_run(RELOAD, NULL, NULL, 0);
    if (host_run(KNOWN, NULL, state, sizeof state) == 0 && strncmp(state, "not-found", 9) == 0 &&
        host_installed(host, "lib/systemd/system/vipd.service", unit)) {
        enable[3] = unit; /* systemd does not look there by itself */
    }
    if (host_run(enable, NULL, NULL, 0) != 0 || host_run(START, NULL, NULL, 0) != 0) {
        find_reason(host, reason);
        return complain(cli, VIPD_FAILED, "journalctl -u vipd tells more; the files stay, and systemctl enable --now vipd goes on",
                        "systemd does not start vipd%s%s", reason[0] != '\0' ? ": " : "", reason);
    }
    return 0;
}

static int start_process(struct cli *cli, struct host *host)
{
    int log = open(host->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0640);

    if (log < 0) {
        return complain(cli, VIPD_FAILED, NULL, "%s: %s", host->log, strerror(errno));
    }
    fflush(cli->out);
    host->pid = fork();
    if (host->pid == 0) {
        int null = open("/dev/null", O_RDONLY);
        setsid();
        dup2(null, STDIN_FILENO);
        dup2(log, STDOUT_FILENO);
        dup2(log, STDERR_FILENO);
        if (chdir("/") == 0) {
            execl(host->vipd, "vipd", "-c", host->config, (char *)NULL);
        }
        _exit(127);
    }
    close(log);
    return host->pid > 0 ? 0 : complain(cli, VIPD_FAILED, NULL, "starting vipd: %s", strerror(errno));
}

int host_died(struct cli *cli, struct host *host)
{
    char reason[REASON_SIZE];
    int status;

    if (host->pid <= 0 || waitpid(host->pid, &status, WNOHANG) != host->pid) {
        return 0;
    }
    host->pid = 0;
    find_reason(host, reason);
    return complain(cli, VIPD_FAILED, PHRASE("%.1000s tells more; the files stay, and %.1000s -c %.1000s goes on", host->log, host->vipd, host->config), "vipd ended at once%s%s", reason[0] != '\0' ? ": " : "", reason);
}

int host_start(struct cli *cli, struct host *host)
{
    if (!host->systemd && !host->start) {
        if (!is_json(cli)) {
            say(cli, "Now start vipd:  %s -c %s\n(systemd does not run it here; --start would have started it, too)\n", host->vipd, host->config);
        }
        return HOST_LEFT;
    }
    int r = host->systemd ? start_unit(cli, host) : start_process(cli, host);
    for (int looks = 0; r == 0 && access(host->socket, F_OK) < 0; looks++) {
        r = host_died(cli, host);
        if (r == 0 && looks == ANSWER_LOOKS) {
            r = complain(cli, VIPD_TIMEOUT, host->systemd ? "journalctl -u vipd" : host->log, "vipd was started, but does not answer");
        }
        (void)poll(NULL, 0, 100);
    }
    return r;
}
