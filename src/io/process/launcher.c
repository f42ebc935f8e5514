/* Happy path: an order goes out as one message with the descriptors; the launcher reports the end. Failure modes: the socket is full
 * (an order is refused, a kill goes out when there is room); the launcher ends, because somebody killed it: its children are reported as
 * killed, which they are, and another launcher is started. */

#include "base/buffer.h"
#include "io/process/launcher_process.h"

#include <sys/wait.h>

#include "base/log.h"

struct launched
{
    uint32_t id; /* 0 = free */
    bool kill;   /* the order to kill is still to be sent */
    launcher_reported reported;
    void *ud;
};

struct launcher
{
    struct handles handles; /* with the socket */
    uv_poll_t poll;
    pid_t pid, dead; /* dead: one that ended and has not been reaped */
    struct rlimit files;
    uint32_t last;
    int n;
    struct launched children[LAUNCHER_CHILDREN_MAX];
};

/* Takes the place of the socket before, if there was one: the handle goes on with the same descriptor. Returns that, or -errno. */
static int begin(struct launcher *launcher)
{
    int ends[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0) {
        return -errno;
    }
    AUTO_CLOSE int own = ends[0], other = ends[1];
    launcher->pid = fork();
    if (launcher->pid == 0) {
        launcher_serve(other, &launcher->files);
    }
    int fd = launcher->pid < 0 ? -1 : launcher->handles.fd < 0 ? fd_take(&own) : dup3(own, launcher->handles.fd, O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static struct launched *find(struct launcher *launcher, uint32_t id)
{
    FOR_FIRST(child, launcher->children, LAUNCHER_CHILDREN_MAX) {
        if (child->id == id) {
            return child;
        }
    }
    return NULL;
}

/* The last report frees the place first: whoever hears of it may start another. */
static void pass_on(struct launcher *launcher, const struct launcher_report *report)
{
    struct launched *at = find(launcher, report->id), child;
    if (report->id == 0 || at == NULL) {
        return;
    }
    child = *at;
    if (report->end != LAUNCHER_REFUSED) {
        memset(at, 0, sizeof *at);
        if (--launcher->n == 0) {
            uv_unref((uv_handle_t *)&launcher->poll);
        }
    }
    child.reported(child.ud, report);
}

static void on_ready(uv_poll_t *poll, int status, int events);

static void start_again(struct launcher *launcher)
{
    (void)uv_poll_stop(&launcher->poll);
    (void)kill(launcher->pid, SIGKILL);
    launcher->dead = launcher->pid;
    int err = begin(launcher);
    err = err < 0 ? err : uv_poll_start(&launcher->poll, UV_READABLE, on_ready);
    log_write(LOG_LAUNCHER, "error=\"%s\"", err < 0 ? strerror(-err) : "none");
    FOR_FIRST(child, launcher->children, LAUNCHER_CHILDREN_MAX) {
        if (child->id != 0) {
            pass_on(launcher, &(struct launcher_report){
                                  .id = child->id, .end = LAUNCHER_SIGNALLED, .code = SIGKILL});
        }
    }
}

static void send_kills(struct launcher *launcher)
{
    bool room = true;

    FOR_ALL(child, launcher->children) {
        if (child->kill && room) {
            room = send(launcher->handles.fd, &child->id, sizeof child->id, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0 || errno != EAGAIN;
            child->kill = !room;
        }
    }
    (void)uv_poll_start(&launcher->poll, room ? UV_READABLE : UV_READABLE | UV_WRITABLE, on_ready);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct launcher *launcher = poll->data;
    struct launcher_report report;
    ssize_t n = -1;
    if ((events & UV_WRITABLE) != 0) {
        send_kills(launcher);
    }
    while (!launcher->handles.closed && (n = recv(launcher->handles.fd, &report, sizeof report, MSG_DONTWAIT)) == sizeof report) {
        report.why[sizeof report.why - 1] = '\0';
        pass_on(launcher, &report);
    }
    if (!launcher->handles.closed && (n >= 0 || (errno != EAGAIN && errno != EINTR))) {
        start_again(launcher);
    }
}

int launcher_open(struct launcher **ret, uv_loop_t *loop)
{
    struct launcher *launcher = HANDLES_NEW(struct launcher, loop, NULL);

    if (!launcher) {
        return -ENOMEM;
    }
    (void)getrlimit(RLIMIT_NOFILE, &launcher->files);
    int err = handles_poll(launcher, &launcher->poll, begin(launcher), on_ready);
    uv_unref((uv_handle_t *)&launcher->poll);
    return handles_opened(launcher, err, ret);
}

void launcher_close(struct launcher *launcher)
{
    handles_close(launcher);
}

/* Path and environment, one behind the other; the message's size, or 0: they do not fit. */
static size_t fill(struct launcher_message *message, const struct program *program)
{
    struct buffer text = buffer_of(message->text, sizeof message->text);
    int words = 2;

    buffer_print(&text, "%s%cPATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin%cLANG=C.UTF-8", program->path, '\0', '\0');
    for (const char *const *word = program->env; word && *word; word++, words++) {
        buffer_print(&text, "%c%s", '\0', *word);
    }
    message->trusted = program->trusted;
    message->instead = program->instead;
    return text.lost || words > LAUNCHER_WORDS_MAX ? 0 : offsetof(struct launcher_message, text) + text.used + 1;
}

int launcher_start(struct launcher *launcher, const struct program *program, int in, int out, launcher_reported reported, void *ud, uint32_t *ret_id)
{
    struct launcher_message message;
    struct launcher_rights rights = {.header = {.cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS, .cmsg_len = sizeof rights}, .in = in, .out = out};
    struct iovec text = {.iov_base = &message, .iov_len = fill(&message, program)};
    struct launched *at = find(launcher, 0);

    if (launcher->dead > 0 && waitpid(launcher->dead, NULL, WNOHANG) != 0) {
        launcher->dead = 0;
    }
    if (text.iov_len == 0 || !at) {
        return text.iov_len == 0 ? -E2BIG : -EAGAIN;
    }
    message.id = launcher->last = launcher->last == UINT32_MAX ? 1 : launcher->last + 1;
    const struct msghdr header = {.msg_iov = &text, .msg_iovlen = 1, .msg_control = &rights, .msg_controllen = sizeof rights};
    if (sendmsg(launcher->handles.fd, &header, MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
        return -errno;
    }
    *at = (struct launched){.id = message.id, .reported = reported, .ud = ud};
    if (launcher->n++ == 0) {
        uv_ref((uv_handle_t *)&launcher->poll);
    }
    *ret_id = message.id;
    return 0;
}

void launcher_kill(struct launcher *launcher, uint32_t id)
{
    struct launched *at = id ? find(launcher, id) : NULL;

    if (at) {
        at->kill = true;
        send_kills(launcher);
    }
}

uv_loop_t *launcher_loop(const struct launcher *launcher)
{
    return launcher->handles.loop;
}
