/* Happy path: a connection, an echo or a program is started, something comes back, report() passes it on, and everything is closed. Failure modes: the time is
 * up, or it cannot even start (told as failed); given up (everything is closed, nobody is told). */

#include "base/buffer.h"
#include "io/check/check.h"

#include <assert.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/file.h"
#include "io/check/dns.h"
#include "io/check/unit.h"
#include "io/net/echo.h"
#include "io/process/child.h"
#include "table/target.h"

#define HTTPS_ACCEPT_TIMEOUT_MS 10000 /* vipd-https has hung if it does not begin a handshake within this time. */
#define TIMEOUT_SLICES 4

struct check_run
{
    struct handles handles; /* closed: the result was told, or never will be. A child holds it */
    uv_timer_t timer;
    uint64_t slice_ms;
    uint64_t left_ms; /* the rest of the check's timeout, without the slice that the timer is measuring */
    struct lasting_poll poll;
    struct check_run **place; /* NULL: it was given up */
    const struct check_ops *ops;
    void *ud;
    bool is_starting;
    struct check_result at_timeout; /* what the timer reports: that the time is up, or why the run could not start */
    enum check_kind kind;
    char text[CHECK_TARGET_SIZE]; /* the target's; `target` points into it */
    struct target target;

    struct http_query query;
    struct http_response response;

    struct dns_query dns_query;

    struct echo echo; /* ping */
    struct echo_tag tag;
    int udp; /* connected, a datagram is on its way; -1: none */

    struct child *child; /* exec, file, process, unit */

    struct /* The request of an https check is passed on when the connection is open, and then needs these parts of the job. */
    {
        struct https_client *client;
        const char *dir;
        check_file_name ca;
        bool insecure;
    } https;
};

/* Only the first result counts. */
static void report(struct check_run *run, struct check_result result)
{
    if (run->is_starting) {
        run->at_timeout = result;
    } else if (!run->handles.closed) {
        handles_close(run);
        run->ops->on_result(run->ud, &result);
    }
}
#define REPORT(run, ...) report(run, check_make_result(__VA_ARGS__))

static void on_timer(uv_timer_t *timer);

/* The timeout runs in slices, so that a stall of the daemon uses up only one of them. A target cannot reply to a request that the
 * daemon has not sent yet, and after a stall the loop runs its timers before it reads the replies that have arrived. */
static void start_timeout_slice(struct check_run *run)
{
    uint64_t slice_ms = MIN(run->slice_ms, run->left_ms);

    run->left_ms -= slice_ms;
    (void)uv_timer_start(&run->timer, on_timer, slice_ms, 0);
}

static void on_timer(uv_timer_t *timer)
{
    struct check_run *run = timer->data;

    if (run->left_ms > 0) {
        start_timeout_slice(run);
    } else if (run->child) {
        child_time_out(run->child);
    } else {
        report(run, run->at_timeout);
    }
}

/* Closes the run's socket, and polls `fd` in its place. It takes over `fd`, which may be a -errno. Returns 0 or -errno. */
static int replace_socket(struct check_run *run, int fd, int events, uv_poll_cb callback)
{
    AUTO_CLOSE int replacement = fd;

    if (replacement < 0) {
        return replacement;
    }
    (void)uv_poll_stop(&run->poll.handle); /* Stopping cannot fail. */
    if (dup3(replacement, run->handles.fd, O_CLOEXEC) < 0) {
        return -errno;
    }
    return uv_poll_start(&run->poll.handle, events, callback);
}

/* ------------------------------------------------------------------
 * tcp: a connection stands. http: and its answer is good (http.h). */

static void on_answer(uv_poll_t *poll, int status, int events)
{
    struct check_run *run = poll->data;
    char bytes[HTTP_READ_BYTES];

    ssize_t n = read(run->handles.fd, bytes, sizeof bytes);
    if (n < 0 && errno == EAGAIN) {
        return;
    }
    if (n <= 0) {
        http_end_response(&run->response, n < 0 ? uv_strerror(-errno) : NULL);
    } else if (!http_parse_response(&run->response, bytes, (size_t)n)) {
        return;
    }
    report(run, run->response.result);
}

static void send_http_request(struct check_run *run)
{
    char request[HTTP_REQUEST_SIZE];
    size_t len = http_format_request(&run->query, request);

    run->response.query = &run->query;
    if (send(run->handles.fd, request, len, MSG_NOSIGNAL) < 0) { /* a new connection has room for it */
        REPORT(run, CHECK_FAILED, "cannot send the request: %s", uv_strerror(-errno));
    } else {
        (void)handles_start_lasting_poll(&run->poll, on_answer);
    }
}

static void on_https_reply(uv_poll_t *poll, int status, int events)
{
    struct check_run *run = poll->data;
    struct check_result reply;
    ssize_t n = recv(run->handles.fd, &reply, sizeof reply, 0);

    if (n < 0 && errno == EAGAIN) {
        return;
    }
    if (n == 1) {
        start_timeout_slice(run);
    } else if (n == sizeof reply && reply.outcome <= CHECK_NOT_RUN) {
        REPORT(run, reply.outcome, "%.*s", CHECK_DETAIL_SIZE - 1, reply.detail);
    } else {
        REPORT(run, CHECK_NOT_RUN, "program " HTTPS_PROGRAM ": %s", https_client_get_last_exit(run->https.client, "no result"));
    }
}

static void on_https_program_hung(uv_timer_t *timer)
{
    struct check_run *run = timer->data;

    https_client_kill_process(run->https.client);
    REPORT(run, CHECK_NOT_RUN, "program " HTTPS_PROGRAM " did not respond, and was killed");
}

/* Passes the open connection to the program that makes the request (src/https/main.c). */
static void start_https_request(struct check_run *run)
{
    struct https_request request = {.version = HTTPS_MESSAGE_VERSION, .is_insecure = run->https.insecure, .query = run->query};

    if (run->https.ca[0] != '\0') {
        TEXT_PRINT(request.ca_path, "%s/%s", run->https.dir, run->https.ca);
    }
    int channel = https_client_send_request(run->https.client, &request, run->handles.fd);
    int err = replace_socket(run, channel, UV_READABLE, on_https_reply);
    if (err < 0) {
        REPORT(run, CHECK_NOT_RUN, "program " HTTPS_PROGRAM ": %s", https_client_get_last_exit(run->https.client, strerror(-err)));
        return;
    }
    run->left_ms += uv_timer_get_due_in(&run->timer); /* The timeout pauses until the handshake begins. */
    (void)uv_timer_start(&run->timer, on_https_program_hung, HTTPS_ACCEPT_TIMEOUT_MS, 0);
}

/* Returns whether the host has answered the UDP datagram with "port unreachable". */
static bool is_udp_port_closed(const struct check_run *run)
{
    char byte;

    if (run->udp < 0) {
        return false;
    }
    return recv(run->udp, &byte, sizeof byte, 0) < 0 && errno == ECONNREFUSED;
}

/* Ends a run in which the host has shown that it is up. */
static void report_reply_of_host(struct check_run *run)
{
    if (is_udp_port_closed(run)) {
        REPORT(run, CHECK_FAILED, "nothing is listening on the port");
    } else {
        REPORT(run, CHECK_PASSED, "answered");
    }
}

static void on_connected(uv_poll_t *poll, int status, int events);

/* Connects to ::1 after 127.0.0.1 has refused. Returns 0 or -errno. */
static int connect_to_ipv6_loopback(struct check_run *run)
{
    const struct sockaddr_in6 to = {.sin6_family = AF_INET6, .sin6_port = htons(run->target.at.port), .sin6_addr = in6addr_loopback};

    run->target.is_localhost = false; /* There is no third address to try. */
    int err = replace_socket(run, socket_open(AF_INET6, SOCK_STREAM, 0), UV_WRITABLE, on_connected);
    if (err < 0) {
        return err;
    }
    if (connect(run->handles.fd, (const struct sockaddr *)&to, sizeof to) < 0 && errno != EINPROGRESS) {
        return -errno;
    }
    return 0;
}

static void on_connected(uv_poll_t *poll, int status, int events)
{
    struct check_run *run = poll->data;
    int err = socket_await(run->handles.fd, 0);

    if (run->udp >= 0 && (err == 0 || err == -ECONNREFUSED)) {
        report_reply_of_host(run);
        return;
    }
    if (err == -ECONNREFUSED && run->target.is_localhost && connect_to_ipv6_loopback(run) == 0) {
        return;
    }
    if (err < 0) {
        REPORT(run, CHECK_FAILED, "%s", uv_strerror(err));
        return;
    }
    switch (run->kind) {
    case CHECK_TCP:
    case CHECK_PORT:
        REPORT(run, CHECK_PASSED, "connected");
        break;
    case CHECK_HTTP:
    case CHECK_HTTPS:
        if (run->target.is_https) {
            start_https_request(run);
        } else {
            send_http_request(run);
        }
        break;
    case CHECK_PING:
    case CHECK_EXEC:
    case CHECK_FILE:
    case CHECK_PROCESS:
    case CHECK_UNIT:
    case CHECK_DNS:
        abort(); /* These kinds open no connection. */
    }
}

/* From a port that is known before the first packet. It goes to a host on the link, and no further than that. */
static int open_from(int fd, const struct check_job *job)
{
    struct sockaddr_storage from;
    struct endpoint own = {.addr = *job->own};
    socklen_t len = sockaddr_from_endpoint(&own, &from);
    bool four = own.addr.family == 4;

    if (bind(fd, (struct sockaddr *)&from, len) < 0) {
        return -errno;
    }
    int err = sockaddr_own(fd, &own);
    if (err < 0) {
        return err;
    }
    err = socket_set(fd, four ? IPPROTO_IP : IPPROTO_IPV6, four ? IP_TTL : IPV6_UNICAST_HOPS, 1);
    if (err < 0) {
        return err;
    }
    return job->opening(job->opening_ud, &own);
}

static int connect_to_target(struct check_run *run, const struct check_job *job)
{
    struct sockaddr_storage to;
    socklen_t len = sockaddr_from_endpoint(&run->target.at, &to);
    int fd = socket_open(to.ss_family, SOCK_STREAM, 0);
    int err = handles_add_poll(run, &run->poll.handle, fd, on_connected);

    if (err < 0) {
        return err;
    }
    if (job->own) {
        err = open_from(fd, job);
        if (err != 0) {
            return err;
        }
    }
    if (connect(fd, (struct sockaddr *)&to, len) < 0 && errno != EINPROGRESS) {
        return -errno;
    }
    return uv_poll_start(&run->poll.handle, UV_WRITABLE, on_connected);
}

static void make_http_query(const struct check_spec *spec, const struct target *target, struct http_query *ret)
{
    static_assert(sizeof(check_text) <= HTTP_TEXT_SIZE && CHECK_TARGET_SIZE <= HTTP_TEXT_SIZE, "nothing is truncated");

    if (spec->host[0] != '\0') {
        TEXT_COPY(ret->host, spec->host);
    } else if (target->host && !target->is_own_address) {
        text_copy_padded(ret->host, sizeof ret->host, target->host, (size_t)target->host_len);
    } else {
        endpoint_format(&target->at, ret->host);
    }
    TEXT_COPY(ret->path, target->text);
    TEXT_COPY(ret->expect, spec->expect);
}

static void start_connection(struct check_run *run, const struct check_job *job)
{
    make_http_query(job->spec, &run->target, &run->query);
    run->https.client = job->https;
    run->https.dir = job->dir;
    TEXT_COPY(run->https.ca, job->spec->ca);
    run->https.insecure = job->spec->insecure;

    int err = connect_to_target(run, job);
    if (err) {
        REPORT(run, check_classify_error(err), "%s", uv_strerror(err));
    }
}

/* ------------------------------------------------------------------
 * dns: The check sends one query by UDP, and waits for its reply (dns.h). */

static void on_dns_reply(uv_poll_t *poll, int status, int events)
{
    struct check_run *run = poll->data;
    uint8_t bytes[DNS_MESSAGE_SIZE];
    struct check_result result;

    ssize_t n = recv(run->handles.fd, bytes, sizeof bytes, 0);
    if (n < 0 && errno != EAGAIN) {
        REPORT(run, CHECK_FAILED, "%s", errno == ECONNREFUSED ? "nothing is listening on the port" : uv_strerror(-errno));
    } else if (n >= 0 && dns_parse_reply(&run->dns_query, bytes, (size_t)n, &result)) {
        report(run, result);
    }
}

static void start_dns_query(struct check_run *run, const struct check_job *job)
{
    uint16_t id;

    if (getrandom(&id, sizeof id, 0) != sizeof id) {
        abort();
    }
    dns_build_query(run->target.text, run->target.name_len, id, &run->dns_query);
    int err = handles_add_lasting_poll(run, &run->poll, socket_to(job->dns_source, &run->target.at, SOCK_DGRAM), on_dns_reply);
    if (err == 0 && send(run->handles.fd, run->dns_query.bytes, run->dns_query.len, 0) < 0) {
        err = -errno;
    }
    if (err < 0) {
        REPORT(run, check_classify_error(err), "%s", uv_strerror(err));
    }
}

/* ------------------------------------------------------------------
 * ping: one echo to an address, or to the default router of this node, and its answer. What is lost is what `fall` is for. */

static void on_echo(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome)
{
    struct check_run *run = ud;

    if (tag->token != run->tag.token || !addr_equal(from, &run->target.at.addr)) {
        return;
    }
    switch (outcome) {
    case ECHO_UNREACHABLE:
        REPORT(run, CHECK_FAILED, "host is unreachable");
        break;
    case ECHO_REPLIED:
    case ECHO_REPLIED_LOCALLY:
    case ECHO_REPLY_BLOCKED: /* This does not occur, because the socket of a check replies to no echoes. */
        report_reply_of_host(run);
        break;
    }
}

static void on_echoes(uv_poll_t *poll, int status, int events)
{
    struct check_run *run = poll->data;

    echo_receive(&run->echo, 16, on_echo, run);
}

static int send_empty_datagram(struct check_run *run)
{
    run->udp = socket_to(NULL, &run->target.at, SOCK_DGRAM);
    if (run->udp < 0) {
        return run->udp;
    }
    if (send(run->udp, "", 0, 0) < 0) {
        return -errno;
    }
    return 0;
}

static int send_ping(struct check_run *run, const struct check_job *job, const struct echo_source *source)
{
    int err = handles_add_lasting_poll(run, &run->poll, echo_open(&run->echo), on_echoes);

    if (err < 0) {
        return err;
    }
    if (run->kind == CHECK_PORT && !job->skips_port) {
        err = send_empty_datagram(run);
        if (err < 0) {
            return err;
        }
    }
    return echo_send(&run->echo, &run->target.at.addr, source, &run->tag);
}

/* Before the echo goes a datagram without bytes: a port that nobody listens at is told by ICMP, and that before the echo's answer. */
static void start_ping(struct check_run *run, const struct check_job *job)
{
    struct endpoint *to = &run->target.at;
    struct echo_source source = {0};

    if (to->addr.family == 0 && !job->gateway) {
        REPORT(run, CHECK_FAILED, "there is no default route");
        return;
    }
    if (to->addr.family == 0) {
        to->addr = job->gateway->via;
        source.ifindex = (unsigned)job->gateway->ifindex;
    }
    if (getrandom(&run->tag.token, sizeof run->tag.token, 0) != sizeof run->tag.token) {
        abort();
    }
    run->echo = (struct echo){.family = to->addr.family, .id = (uint16_t)run->tag.token};
    int err = send_ping(run, job, &source);
    if (err < 0) {
        REPORT(run, check_classify_error(err), "%s", strerror(-err));
    }
}

/* ------------------------------------------------------------------
 * exec: a program of the node's directory of checks, run as the daemon's user, so only if nobody but root could have written it: the replicated table
 * names it, and whoever may change the table must not by that run what he likes.
 *
 * file, process: what the file system says, which may take its time, and for ever if its server is dead; so in a process of its own, too. */

/* Returns whether the path is in a directory that the sandbox of vipd.service replaces. */
static bool is_hidden_by_sandbox(const char *path)
{
    static const char *const DIRECTORIES[] = {"/tmp/", "/var/tmp/", "/home/", "/root/", "/run/user/"};

    FOR_ALL(directory, DIRECTORIES) {
        if (strncmp(path, *directory, strlen(*directory)) == 0) {
            return getenv("RUNTIME_DIRECTORY") != NULL; /* systemd sets this variable for vipd.service. */
        }
    }
    return false;
}

static int look_at_file(const char *path)
{
    struct stat at;
    bool exists = stat(path, &at) == 0;

    dprintf(STDOUT_FILENO, "%s", exists ? "the file exists" : strerror(errno));
    if (!exists && is_hidden_by_sandbox(path)) {
        dprintf(STDOUT_FILENO, "; the sandbox of vipd.service hides this directory: use a file in /run");
    }
    return !exists;
}

/* proc(5): "PID (NAME) STATE ..."; the name may have anything in it. A zombie does not run. */
static bool is_process(const char *pid, const char *name)
{
    char text[256] = "";

    (void)file_read(FORMAT_TEMP("/proc/%.20s/stat", pid), text, sizeof text - 1);
    char *open = strchr(text, '(');
    char *end = strrchr(text, ')');
    if (!open || !end) {
        return false;
    }
    if (end < open || end[1] != ' ') {
        return false;
    }
    if (end[2] == 'Z' || end[2] == 'X') {
        return false;
    }
    *end = '\0';
    return streq(open + 1, name);
}

static int look_for_process(const char *name)
{
    DIR *proc = opendir("/proc");

    if (proc) {
        for (const struct dirent *entry = readdir(proc); entry; entry = readdir(proc)) {
            if (isdigit((unsigned char)entry->d_name[0]) && is_process(entry->d_name, name)) {
                dprintf(STDOUT_FILENO, "process %.20s", entry->d_name);
                return 0;
            }
        }
    }
    dprintf(STDOUT_FILENO, "no process %.150s", name);
    return 1;
}

static enum check_outcome classify_child_result(const struct child_result *result)
{
    switch (result->end) {
    case CHILD_TIMED_OUT:
        return CHECK_TIMED_OUT;
    case CHILD_REFUSED:
        return check_classify_error(-result->fork_errno);
    case CHILD_EXITED:
    case CHILD_SIGNALLED:
    case CHILD_FLOODED:
        break;
    }
    return result->passed ? CHECK_PASSED : CHECK_FAILED;
}

/* A shell exits with these codes if a command of the script is not executable, or is missing. */
#define SHELL_CANNOT_EXECUTE 126
#define SHELL_NOT_FOUND 127

static struct check_result make_program_result(const struct check_run *run, enum check_outcome outcome, const struct child_result *child)
{
    struct check_result result;

    if (child->end == CHILD_REFUSED) {
        result = check_make_result(outcome, "program %s: %s", run->target.text, child->why);
        result.cannot_run = outcome == CHECK_FAILED;
        return result;
    }
    if (child->end == CHILD_EXITED && !child->passed) {
        outcome = check_classify_program_failure(child->output);
    }
    result = check_make_result(outcome, "%s", child->why);
    result.cannot_run = child->end == CHILD_EXITED && (child->code == SHELL_CANNOT_EXECUTE || child->code == SHELL_NOT_FOUND);
    return result;
}

static void on_ended(void *ud, const struct child_result *result)
{
    struct check_run *run = ud;
    enum check_outcome outcome = classify_child_result(result);

    switch (run->kind) {
    case CHECK_FILE:
    case CHECK_PROCESS:
        REPORT(run, outcome, "%s", outcome == CHECK_TIMED_OUT ? run->at_timeout.detail : result->output);
        break;
    case CHECK_UNIT:
        report(run, unit_check_make_result(result));
        break;
    case CHECK_EXEC:
        report(run, make_program_result(run, outcome, result));
        break;
    case CHECK_HTTP:
    case CHECK_TCP:
    case CHECK_PING:
    case CHECK_HTTPS:
    case CHECK_PORT:
    case CHECK_DNS:
        abort(); /* These kinds start no child. */
    }
}

static void on_gone(void *ud)
{
    ((struct check_run *)ud)->child = NULL;
    handles_release_ref(ud);
}

static void start_child(struct check_run *run, const struct check_job *job, const struct launcher_program *program)
{
    static const struct child_ops OPS = {.ended = on_ended, .gone = on_gone};
    const struct child_spec spec = {.program = *program, .timeout_ms = CHILD_NO_TIMEOUT}; /* on_timer() ends it. */
    int err = child_start(&run->child, job->launcher, &spec, &OPS, run);

    if (err) {
        REPORT(run, CHECK_NOT_RUN, "%.150s: %s", program->path, strerror(-err));
    } else {
        handles_add_ref(run);
    }
}

static void start_exec_check(struct check_run *run, const struct check_job *job)
{
    char path[PATH_MAX], check[NAME_SIZE + 16], node[NAME_SIZE + 16], backend[ENDPOINT_TEXT_MAX + 16];
    const char *const env[] = {check, node, job->backend.addr.family != 0 ? backend : NULL, NULL};

    TEXT_PRINT(path, "%s/%s", job->dir, run->target.text);
    TEXT_PRINT(check, "VIPD_CHECK=%s", job->name);
    TEXT_PRINT(node, "VIPD_NODE=%s", job->node);
    if (job->backend.addr.family != 0) {
        TEXT_PRINT(backend, "VIPD_BACKEND=%s", ENDPOINT_TEXT(&job->backend));
    }
    start_child(run, job, &(struct launcher_program){.path = path, .trusted = true, .env = env, .purpose = PURPOSE_ROLE});
}

/* ------------------------------------------------------------------ all of them */

static void release(void *self)
{
    struct check_run *run = self;

    fd_close(&run->udp);
    if (run->place) {
        *run->place = NULL;
        if (run->ops->on_gone) {
            run->ops->on_gone(run->ud);
        }
    }
}

static void start_port_check(struct check_run *run, const struct check_job *job)
{
    if (!job->is_udp && !job->skips_port) {
        start_connection(run, job);
        return;
    }
    run->at_timeout = check_make_result(CHECK_TIMED_OUT, "its host does not answer pings");
    if (!job->pings_by_tcp) {
        start_ping(run, job);
        return;
    }
    int err = send_empty_datagram(run);
    if (err < 0) {
        REPORT(run, check_classify_error(err), "%s", strerror(-err));
        return;
    }
    start_connection(run, job);
}

static void start_check_by_kind(struct check_run *run, const struct check_job *job)
{
    switch (run->kind) {
    case CHECK_TCP:
    case CHECK_HTTP:
    case CHECK_HTTPS:
        start_connection(run, job);
        break;
    case CHECK_PORT:
        start_port_check(run, job);
        break;
    case CHECK_UNIT:
        start_child(run, job, &(struct launcher_program){.path = run->target.text, .instead = unit_check_query});
        break;
    case CHECK_PING:
        start_ping(run, job);
        break;
    case CHECK_DNS:
        start_dns_query(run, job);
        break;
    case CHECK_EXEC:
        start_exec_check(run, job);
        break;
    case CHECK_FILE:
        start_child(run, job, &(struct launcher_program){.path = run->target.text, .instead = look_at_file});
        break;
    case CHECK_PROCESS:
        start_child(run, job, &(struct launcher_program){.path = run->target.text, .instead = look_for_process});
        break;
    }
}

/* Sets run->target. Returns NULL, or what was expected instead. */
static const char *resolve_target(struct check_run *run, const struct check_job *job)
{
    if (job->backend.addr.family == 0) {
        return target_parse(run->kind, run->text, &run->target);
    }
    run->target = (struct target){.at = job->backend, .text = run->text, .name_len = strlen(run->text), .is_https = target_is_https(job->spec)};
    if (job->spec->port != 0) {
        run->target.at.port = job->spec->port;
    }
    return NULL;
}

int check_start(struct check_run **place, uv_loop_t *loop, const struct check_job *job, const struct check_ops *ops, void *ud)
{
    assert(*place == NULL);
    struct check_run *run = HANDLES_NEW(struct check_run, loop, release);
    if (!run) {
        return -ENOMEM;
    }
    *place = run;
    run->place = place;
    run->ops = ops;
    run->is_starting = true;
    run->at_timeout = check_make_result(CHECK_TIMED_OUT, "no answer in time");
    run->ud = ud;
    run->kind = job->spec->kind;
    run->udp = -1;
    handles_add_timer(run, &run->timer);
    TEXT_COPY(run->text, job->spec->target);
    const char *wrong = resolve_target(run, job);
    if (wrong) {
        REPORT(run, CHECK_FAILED, "expected %s", wrong);
    } else if (run->target.is_own_address && !job->address) {
        REPORT(run, CHECK_NOT_RUN, "this node does not know its address yet");
    } else {
        if (run->target.is_own_address) {
            run->target.at.addr = *job->address;
        }
        start_check_by_kind(run, job);
    }
    run->is_starting = false;

    bool has_started = run->at_timeout.outcome == CHECK_TIMED_OUT;
    if (!has_started && uv_is_active((const uv_handle_t *)&run->poll.handle)) {
        (void)uv_poll_stop(&run->poll.handle); /* Stopping cannot fail. */
    }
    run->left_ms = has_started ? job->spec->timeout_ms : 0;
    run->slice_ms = (run->left_ms + TIMEOUT_SLICES - 1) / TIMEOUT_SLICES;
    start_timeout_slice(run);
    return 0;
}

void check_abandon(struct check_run **place)
{
    struct check_run *run = *place;

    if (!run) {
        return;
    }
    run->place = NULL;
    *place = NULL;
    handles_close(run);
    if (run->child) {
        child_abandon(run->child);
        on_gone(run);
    }
}
