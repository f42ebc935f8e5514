/* vipd-https makes the requests of all HTTPS health checks of a node, so that the daemon's real-time thread
 * spends no time on handshakes. It runs until the daemon closes its socket (io/check/https_message.h). */

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>

#include "base/heap.h"
#include "https/exchange.h"

#define RUNS_MAX 2048 /* The daemon's scheduler starts fewer. */

struct run
{
    struct exchange *exchange;
    int connection;
    int channel;
    short events; /* what the exchange waits for */
};

static struct run runs[RUNS_MAX];
static size_t n_runs;

static void send_to_daemon(int channel, const void *message, size_t size)
{
    (void)!send(channel, message, size, 0); /* This fails only if the daemon has cancelled the run. */
}

static bool receive_request(int channel, struct https_request *ret)
{
    if (recv(channel, ret, sizeof *ret, MSG_TRUNC) != sizeof *ret) {
        return false;
    }
    ret->query.host[HTTP_TEXT_SIZE - 1] = '\0';
    ret->query.path[HTTP_TEXT_SIZE - 1] = '\0';
    ret->query.expect[HTTP_TEXT_SIZE - 1] = '\0';
    ret->ca_path[PATH_MAX - 1] = '\0';
    return ret->version == HTTPS_MESSAGE_VERSION;
}

/* Takes over both descriptors. If the channel is closed without a result, the check counts as not run. */
static void start_run(const struct https_descriptors *descriptors)
{
    AUTO_CLOSE int connection = descriptors->connection;
    AUTO_CLOSE int channel = descriptors->channel;
    struct https_request request;
    struct check_result error;
    const int on = 1;

    if (n_runs == RUNS_MAX || !receive_request(channel, &request)) {
        return;
    }
    struct exchange *exchange = exchange_new(&request, connection, &error);
    if (exchange == NULL) {
        send_to_daemon(channel, &error, sizeof error);
        return;
    }
    /* Without this option, the request merely waits for the server to acknowledge the handshake. */
    (void)setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    send_to_daemon(channel, "", 1);
    runs[n_runs++] = (struct run){.exchange = exchange,
                                  .connection = fd_take_ownership(&connection),
                                  .channel = fd_take_ownership(&channel),
                                  .events = POLLOUT};
}

/* Ends a run, and moves the last one to its place. */
static void remove_run(struct run *run)
{
    exchange_free(run->exchange);
    fd_close(&run->connection);
    fd_close(&run->channel);
    n_runs--;
    *run = runs[n_runs];
}

static void continue_run(struct run *run)
{
    struct check_result result;

    run->events = exchange_continue(run->exchange, &result);
    if (run->events == 0) {
        send_to_daemon(run->channel, &result, sizeof result);
        remove_run(run);
    }
}

/* Starts the daemon's next run. Returns false if the daemon has closed its socket. */
static bool accept_run(void)
{
    struct https_descriptors descriptors = {.connection = -1, .channel = -1};
    char byte = 0;
    struct iovec vector = {.iov_base = &byte, .iov_len = sizeof byte};
    struct msghdr header = {.msg_iov = &vector,
                            .msg_iovlen = 1,
                            .msg_control = &descriptors,
                            .msg_controllen = sizeof descriptors};
    ssize_t n = recvmsg(STDIN_FILENO, &header, 0);

    if (n <= 0) {
        return n < 0 && errno == EAGAIN;
    }
    start_run(&descriptors);
    return true;
}

static int serve_daemon(void)
{
    static struct pollfd fds[2 * RUNS_MAX + 1];

    for (;;) {
        struct pollfd *from_daemon = &fds[2 * n_runs];

        for (size_t i = 0; i < n_runs; i++) {
            fds[2 * i] = (struct pollfd){.fd = runs[i].channel};
            fds[2 * i + 1] = (struct pollfd){.fd = runs[i].connection, .events = runs[i].events};
        }
        *from_daemon = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
        if (poll(fds, 2 * n_runs + 1, -1) < 0 && errno != EINTR) {
            perror("poll");
            return EXIT_FAILURE;
        }
        /* The loop goes backwards because of the way in which runs are removed. */
        for (size_t i = n_runs; i-- > 0;) {
            if (fds[2 * i].revents != 0) {
                remove_run(&runs[i]);
            } else if (fds[2 * i + 1].revents != 0) {
                continue_run(&runs[i]);
            }
        }
        if (from_daemon->revents != 0 && !accept_run()) {
            return EXIT_SUCCESS;
        }
    }
}

static bool is_started_by_daemon(void)
{
    int type = 0;
    socklen_t size = sizeof type;

    return getsockopt(STDIN_FILENO, SOL_SOCKET, SO_TYPE, &type, &size) == 0 && type == SOCK_SEQPACKET;
}

static void raise_open_files_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit); /* With the old limit, fewer runs can be concurrent. */
    }
}

int main(void)
{
    (void)signal(SIGPIPE, SIG_IGN);
    if (!is_started_by_daemon()) {
        printf("vipd-https is started by vipd, for its HTTPS checks\n");
        return EXIT_FAILURE;
    }
    raise_open_files_limit();
    return serve_daemon();
}
