/* Lightweight servers and clients for benchmarks of services. Each runs one thread with epoll.
 *
 *   bench_traffic serve PORT [ADDRESS]
 *       Runs the server. The first byte of a connection selects its kind.
 *   bench_traffic echo PORT ADDRESS
 *       Prints "ready", and returns each UDP datagram. Of several such servers, the one on the processor
 *       that receives a datagram gets it.
 *   bench_traffic live ADDRESS PORT EACH SOURCE...
 *       Opens EACH connections of each kind, and prints "ready". A line on standard input marks the event (a
 *       fault or a move). REPORT_DELAY_MS later it prints how many connections have survived.
 *   bench_traffic cost ADDRESS PORT connect|request|later|stream|datagram COUNT
 *       Prints the total processor time, and the 10th percentile and mean of the latency, in nanoseconds.
 *       "later" connects, prints "ready", and sends its requests after a line on standard input.
 *   bench_traffic flows PORT COUNT ADDRESS SOURCE...
 *       Sends datagrams to the address, each from a different source address or port.
 *
 * The kinds are: ping-pong; idle, where the client sends only some seconds after the event; download, where
 * only the server sends; upload, where the server counts the bytes; and slow answer. A connection that ends
 * or stalls counts as lost. Any other error ends the program. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum
{
    FDS_MAX = 32768,
    EVENTS_MAX = 256,
    TICK_MS = 10,
    MESSAGE_SIZE = 8,        /* bytes in a request or a reply */
    CHUNK_SIZE = 200,        /* bytes that an upload or download sends at once */
    CHUNK_INTERVAL_MS = 500, /* time between two chunks of an upload or download */
    PING_MS = 500,
    SLOW_MS = 2000,
    IDLE_SEND_DELAY_MS =
        3000, /* time after the event at which idle clients send and uploads request their count */
    REPORT_DELAY_MS = 9000,
    STALL_TIMEOUT_MS = 2500, /* time without expected data after which a connection counts as stalled */
    BUFFER_SIZE = 65536,
};

enum kind
{
    PING = 'p',
    IDLE = 'i',
    DOWNLOAD = 'd',
    UPLOAD = 'u',
    SLOW = 's',
    STREAMING = 'g',
    ASK = 'q'
};
static const char kinds[] = {PING, IDLE, DOWNLOAD, UPLOAD, SLOW};
static const char *const NAMES[] = {"ping_pong", "idle", "download", "upload", "slow_answer"};
enum
{
    KINDS_N = sizeof kinds
};

struct connection
{
    char kind;  /* an enum kind, or 0 if the connection is not open */
    bool waits; /* true while a request has no reply */
    bool survives;
    int64_t due_ms; /* time of the next scheduled send, or 0 if none is scheduled */
    int64_t sent_ms, received_ms;
    uint64_t bytes;
};

static struct connection connections[FDS_MAX];
/* A stream is a series of replies of this size. The cost of an endless one depends on how its window grows.
 */
#define MEGABYTE 1000000

static char buffer[BUFFER_SIZE];
static int fds_end, epoll_fd;

static void exit_with_errno(const char *what)
{
    fprintf(stderr, "bench_traffic: %s: %s\n", what, strerror(errno));
    exit(1);
}

static int64_t read_clock_ns(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (int64_t)t.tv_sec * 1000000000 + t.tv_nsec;
}

static int64_t get_time_ms(void)
{
    return read_clock_ns(CLOCK_MONOTONIC) / 1000000;
}

union socket_address
{
    struct sockaddr any;
    struct sockaddr_in ipv4;
    struct sockaddr_in6 ipv6;
};

static union socket_address parse_socket_address(const char *address, const char *port)
{
    const uint16_t number = htons((uint16_t)strtoul(port, NULL, 10));
    union socket_address to = {.ipv4 = {.sin_family = AF_INET, .sin_port = number}};
    if (inet_pton(AF_INET, address, &to.ipv4.sin_addr) == 1) {
        return to;
    }
    to.ipv6 = (struct sockaddr_in6){.sin6_family = AF_INET6, .sin6_port = number};
    if (inet_pton(AF_INET6, address, &to.ipv6.sin6_addr) != 1) {
        fprintf(stderr, "bench_traffic: %s: an IP address is expected\n", address);
        exit(2);
    }
    return to;
}

static void add_to_epoll(int fd)
{
    struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};
    if (fd >= FDS_MAX || epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event) != 0) {
        exit_with_errno("epoll");
    }
    fds_end = fd >= fds_end ? fd + 1 : fds_end;
}

static void close_connection(int fd)
{
    connections[fd] = (struct connection){0};
    (void)close(fd);
}

/*
 * Sends data, and drops what does not fit into the socket buffer. A connection with a full buffer is
 * stalled, and counts as lost anyway.
 */
static void send_without_blocking(int fd, const void *bytes, size_t size)
{
    (void)!send(fd, bytes, size, MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* The following functions implement the server. */

static void send_megabyte(int fd)
{
    for (size_t n_left = MEGABYTE; n_left > 0;) {
        ssize_t n_sent = send(fd, buffer, n_left < sizeof buffer ? n_left : sizeof buffer, MSG_NOSIGNAL);
        if (n_sent <= 0) {
            return; /* The next read finds the end of the connection. */
        }
        n_left -= (size_t)n_sent;
    }
}

static void process_data_from_client(int fd, const char *bytes, size_t size)
{
    struct connection *c = &connections[fd];
    if (!c->kind) {
        c->kind = *bytes++;
        size--;
        c->due_ms = c->kind == DOWNLOAD ? get_time_ms() : 0;
    }
    c->bytes += size;
    if (size && c->kind == STREAMING) {
        send_megabyte(fd);
    } else if (size && (c->kind == PING || c->kind == IDLE)) {
        send_without_blocking(fd, bytes, size);
    } else if (size && c->kind == SLOW) {
        c->due_ms = get_time_ms() + SLOW_MS;
    } else if (size && c->kind == UPLOAD && bytes[size - 1] == ASK) {
        send_without_blocking(fd, &c->bytes, MESSAGE_SIZE);
    }
}

static void send_scheduled_server_data(int fd, int64_t now)
{
    struct connection *c = &connections[fd];
    c->due_ms = c->kind == DOWNLOAD ? now + CHUNK_INTERVAL_MS : 0;
    send_without_blocking(fd, buffer, c->kind == DOWNLOAD ? CHUNK_SIZE : MESSAGE_SIZE);
}

static int bind_server_socket(const char *address, const char *port, int type)
{
    union socket_address own = parse_socket_address(address, port);
    int one = 1, fd = socket(own.any.sa_family, type, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) != 0 ||
        bind(fd, &own.any, sizeof own) != 0) {
        exit_with_errno("bind");
    }
    return fd;
}

static void run_echo_server(const char *address, const char *port)
{
    int fd = bind_server_socket(address, port, SOCK_DGRAM);
    int cpu = sched_getcpu();
    if (setsockopt(fd, SOL_SOCKET, SO_INCOMING_CPU, &cpu, sizeof cpu) != 0) {
        exit_with_errno("setsockopt");
    }
    printf("ready\n");
    fflush(stdout);
    for (;;) {
        union socket_address client;
        socklen_t length = sizeof client;
        ssize_t size = recvfrom(fd, buffer, sizeof buffer, 0, &client.any, &length);
        if (size < 0 || sendto(fd, buffer, (size_t)size, 0, &client.any, length) < 0) {
            exit_with_errno("echo");
        }
    }
}

static void run_server(const char *address, const char *port)
{
    int listener = bind_server_socket(address, port, SOCK_STREAM | SOCK_NONBLOCK);
    if (listen(listener, 4096) != 0) {
        exit_with_errno("listen");
    }
    add_to_epoll(listener);
    struct epoll_event events[EVENTS_MAX];
    bool ticks = false;
    for (int64_t last = 0;;) {
        int n = epoll_wait(epoll_fd, events, EVENTS_MAX, ticks ? TICK_MS : -1);
        for (int i = 0; i < n; i++) {
            int fd = events[i].data.fd;
            if (fd == listener) {
                for (int one = 1, new; (new = accept(listener, NULL, NULL)) >= 0;) {
                    (void)setsockopt(new, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
                    add_to_epoll(new);
                }
                continue;
            }
            ssize_t size = recv(fd, buffer, sizeof buffer, MSG_DONTWAIT);
            if (size > 0) {
                process_data_from_client(fd, buffer, (size_t)size);
                ticks = ticks || connections[fd].due_ms;
            } else if (size == 0 || errno != EAGAIN) {
                close_connection(fd);
            }
        }
        int64_t now = ticks ? get_time_ms() : 0;
        for (int fd = 0; ticks && now >= last + TICK_MS && fd < fds_end; fd++) {
            if (connections[fd].due_ms && connections[fd].due_ms <= now) {
                send_scheduled_server_data(fd, now);
            }
        }
        last = ticks && now >= last + TICK_MS ? now : last;
    }
}

/* The following functions implement the clients of the mode "live". */

static int connect_from_source_address(const char *source, const union socket_address *to)
{
    union socket_address from = parse_socket_address(source, "0");
    int one = 1, fd = socket(to->any.sa_family, SOCK_STREAM, 0);
    (void)setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof one);
    if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one) != 0 ||
        bind(fd, &from.any, sizeof from) != 0 || connect(fd, &to->any, sizeof *to) != 0) {
        exit_with_errno("connect");
    }
    return fd;
}

static void send_request(int fd, int64_t now)
{
    struct connection *c = &connections[fd];
    c->waits = true;
    c->sent_ms = now;
    send_without_blocking(fd, &now, MESSAGE_SIZE);
}

static void start_client_connection(int fd, char kind, int number)
{
    struct connection *c = &connections[fd];
    int64_t now = get_time_ms();
    *c = (struct connection){.kind = kind, .received_ms = now};
    send_without_blocking(fd, &kind, 1);
    if (kind == IDLE || kind == SLOW) {
        send_request(fd, now);
    } else if (kind != DOWNLOAD) {
        c->due_ms = now + number * 7 % PING_MS; /* The offset spreads the connections over the interval. */
    }
}

static void process_data_from_server(int fd, const char *bytes, size_t size, int64_t event_ms)
{
    struct connection *c = &connections[fd];
    int64_t now = get_time_ms();
    bool old = event_ms && c->sent_ms < event_ms;
    c->received_ms = now;
    c->waits = false;
    if (c->kind == PING) {
        c->due_ms = c->sent_ms + PING_MS;
        c->survives = event_ms && !old;
    } else if (c->kind == IDLE) {
        c->survives = event_ms && !old;
    } else if (c->kind == SLOW) {
        c->survives = c->survives || (event_ms && now > event_ms + TICK_MS);
        send_request(fd, now);
    } else if (c->kind == UPLOAD) {
        uint64_t counted;
        memcpy(&counted, bytes, size < sizeof counted ? size : sizeof counted);
        c->survives = size == sizeof counted && counted == c->bytes;
    }
}

static void send_scheduled_client_data(int fd, int64_t now, int64_t event_ms)
{
    struct connection *c = &connections[fd];
    bool last = event_ms && now >= event_ms + IDLE_SEND_DELAY_MS;
    char piece[CHUNK_SIZE];
    c->due_ms = 0;
    if (c->kind == PING || c->kind == IDLE) {
        send_request(fd, now);
        return;
    }
    memset(piece, last ? ASK : UPLOAD, sizeof piece);
    send_without_blocking(fd, piece, sizeof piece);
    c->bytes += sizeof piece;
    c->due_ms = last ? 0 : now + CHUNK_INTERVAL_MS;
}

static void send_on_all_due_client_connections(int64_t now, int64_t event_ms)
{
    for (int fd = 0; fd < fds_end; fd++) {
        struct connection *c = &connections[fd];
        if (c->due_ms && c->due_ms <= now) {
            send_scheduled_client_data(fd, now, event_ms);
        }
    }
}

/*
 * Runs the clients' connections until the time `until`, and then returns 0. If a line on standard input
 * signals the fault or move first, it returns the current time at once. It returns -1 at the end of standard
 * input.
 */
static int64_t run_client_loop(int64_t until, int64_t event_ms)
{
    struct epoll_event events[EVENTS_MAX];
    while (get_time_ms() < until) {
        int n = epoll_wait(epoll_fd, events, EVENTS_MAX, TICK_MS);
        for (int i = 0; i < n; i++) {
            int fd = events[i].data.fd;
            ssize_t size =
                fd ? recv(fd, buffer, sizeof buffer, MSG_DONTWAIT) : read(fd, buffer, sizeof buffer);
            if (fd == 0) {
                return size > 0 ? get_time_ms() : -1;
            }
            if (size > 0) {
                process_data_from_server(fd, buffer, (size_t)size, event_ms);
            } else if (size == 0 || errno != EAGAIN) {
                close_connection(fd);
            }
        }
        send_on_all_due_client_connections(get_time_ms(), event_ms);
    }
    return 0;
}

static void print_surviving_connections(int each)
{
    int alive[KINDS_N] = {0};
    int64_t now = get_time_ms();
    for (int fd = 0; fd < fds_end; fd++) {
        const struct connection *c = &connections[fd];
        const char *kind = c->kind ? memchr(kinds, c->kind, KINDS_N) : NULL;
        if (kind) {
            bool hangs = c->kind == DOWNLOAD ? now - c->received_ms > STALL_TIMEOUT_MS
                                             : c->waits && now - c->sent_ms > STALL_TIMEOUT_MS;
            alive[kind - kinds] += (c->survives || c->kind == DOWNLOAD) && !hangs;
        }
    }
    printf("{\"each\": %d", each);
    for (int i = 0; i < KINDS_N; i++) {
        printf(", \"%s\": %d", NAMES[i], alive[i]);
    }
    printf("}\n");
}

static void run_connection_survival_test(const char *address, const char *port, int each, char **sources,
                                         int n_sources)
{
    union socket_address to = parse_socket_address(address, port);
    add_to_epoll(0);
    for (int i = 0; i < each * KINDS_N; i++) {
        int fd = connect_from_source_address(sources[i % n_sources], &to);
        add_to_epoll(fd);
        start_client_connection(fd, kinds[i % KINDS_N], i);
    }
    (void)run_client_loop(get_time_ms() + PING_MS, 0);
    printf("ready\n");
    fflush(stdout);
    int64_t event_ms = 0;
    while (event_ms == 0) {
        event_ms = run_client_loop(INT64_MAX, 0);
    }
    for (int fd = 0; event_ms > 0 && fd < fds_end; fd++) {
        connections[fd].due_ms =
            connections[fd].kind == IDLE ? event_ms + IDLE_SEND_DELAY_MS : connections[fd].due_ms;
    }
    if (event_ms > 0) {
        (void)run_client_loop(event_ms + REPORT_DELAY_MS, event_ms);
        print_surviving_connections(each);
    }
}

/* The following functions implement the client of the mode "cost". */

static void receive_exactly(int fd, size_t size)
{
    for (ssize_t n; size; size -= (size_t)n) {
        n = recv(fd, buffer, size < sizeof buffer ? size : sizeof buffer, 0);
        if (n <= 0) {
            exit_with_errno("recv");
        }
    }
}

static int compare_durations(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

static int connect_udp_socket(const union socket_address *to)
{
    const struct timeval timeout = {.tv_sec = STALL_TIMEOUT_MS / 1000};
    int fd = socket(to->any.sa_family, SOCK_DGRAM, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) != 0 ||
        connect(fd, &to->any, sizeof *to) != 0) {
        exit_with_errno("connect");
    }
    return fd;
}

static void measure_operation_cost(const union socket_address *to, const char *what, int count)
{
    const char *source = to->any.sa_family == AF_INET6 ? "::" : "0.0.0.0";
    int fd = -1;
    int64_t *took = calloc((size_t)count, sizeof *took);
    bool connects = strcmp(what, "connect") == 0, streams = strcmp(what, "stream") == 0;
    if (!took) {
        exit_with_errno("memory");
    }
    const char hello[MESSAGE_SIZE + 1] = {
        /* The first request follows the byte that selects the kind of connection. */
        streams ? STREAMING : PING};
    size_t reply_size = streams ? MEGABYTE : MESSAGE_SIZE;
    if (strcmp(what, "datagram") == 0) {
        fd = connect_udp_socket(to);
    } else if (!connects) {
        fd = connect_from_source_address(source, to);
        send_without_blocking(fd, hello, sizeof hello);
        receive_exactly(fd, reply_size);
    }
    if (strcmp(what, "later") == 0) {
        printf("ready\n");
        fflush(stdout);
        (void)getchar();
    }
    int64_t began = read_clock_ns(CLOCK_PROCESS_CPUTIME_ID), first = read_clock_ns(CLOCK_MONOTONIC);
    for (int i = 0; i < count; i++) {
        int64_t since = read_clock_ns(CLOCK_MONOTONIC);
        if (connects) {
            fd = connect_from_source_address(source, to);
            send_without_blocking(fd, hello, sizeof hello);
        } else {
            send_without_blocking(fd, &since, MESSAGE_SIZE);
        }
        receive_exactly(fd, reply_size);
        if (connects) {
            (void)close(fd);
        }
        took[i] = read_clock_ns(CLOCK_MONOTONIC) - since;
    }
    int64_t cpu = read_clock_ns(CLOCK_PROCESS_CPUTIME_ID) - began,
            all = read_clock_ns(CLOCK_MONOTONIC) - first;
    qsort(took, (size_t)count, sizeof *took, compare_durations);
    printf("{\"cpu_ns\": %lld, \"p10_ns\": %lld, \"mean_ns\": %lld}\n", (long long)cpu,
           (long long)took[count / 10], (long long)all / count);
    free(took);
}

/* Creates `count` UDP flows by sending one empty datagram for each through a raw socket. */

static void create_udp_flows(const char *port, int count, const char *address, char **sources, int n_sources)
{
    union socket_address to = parse_socket_address(address, port);
    enum
    {
        FIRST_PORT = 1024
    };
    for (int i = 0; i < n_sources; i++) {
        union socket_address from = parse_socket_address(sources[i], "0");
        int fd = socket(AF_INET, SOCK_RAW, IPPROTO_UDP);
        if (fd < 0 || bind(fd, &from.any, sizeof from) != 0 || connect(fd, &to.any, sizeof to) != 0) {
            exit_with_errno("raw socket");
        }
        for (int k = i; k < count; k += n_sources) {
            struct udphdr header = {.source = htons((uint16_t)(FIRST_PORT + k / n_sources)),
                                    .dest = to.ipv4.sin_port,
                                    .len = htons(sizeof header)};
            while (send(fd, &header, sizeof header, 0) < 0) {
                if (errno != ENOBUFS && errno != ECONNREFUSED) {
                    exit_with_errno("send");
                }
            }
        }
        (void)close(fd);
    }
}

int main(int argc, char **argv)
{
    struct rlimit files = {FDS_MAX, FDS_MAX};
    (void)setrlimit(RLIMIT_NOFILE, &files);
    epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    const char *what = argc > 1 ? argv[1] : "";
    if (strcmp(what, "serve") == 0 && (argc == 3 || argc == 4)) {
        run_server(argc == 4 ? argv[3] : "0.0.0.0", argv[2]);
    } else if (strcmp(what, "echo") == 0 && argc == 4) {
        run_echo_server(argv[3], argv[2]);
    } else if (strcmp(what, "live") == 0 && argc > 5) {
        run_connection_survival_test(argv[2], argv[3], (int)strtol(argv[4], NULL, 10), argv + 5, argc - 5);
    } else if (strcmp(what, "cost") == 0 && argc == 6) {
        union socket_address to = parse_socket_address(argv[2], argv[3]);
        measure_operation_cost(&to, argv[4], (int)strtol(argv[5], NULL, 10));
    } else if (strcmp(what, "flows") == 0 && argc > 5) {
        create_udp_flows(argv[2], (int)strtol(argv[3], NULL, 10), argv[4], argv + 5, argc - 5);
    } else {
        fprintf(stderr, "usage: bench_traffic serve|echo|live|cost|flows ...\n");
        return 2;
    }
    return 0;
}
