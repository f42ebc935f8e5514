/* Keeps the probes that are in flight, and matches answers and timeouts to them. See probe_engine.h. */

#include "daemon/reach/probe_engine.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "daemon/timer.h"
#include "io/net/echo.h"
#include "io/net/neighbours.h"

constexpr unsigned FLIGHTS_MAX = 2048;
constexpr unsigned EVENTS_PER_TURN = 64;
constexpr uint64_t CONFIRMATION_INTERVAL_MS = 1000;
constexpr uint64_t US_PER_MS = 1000;
constexpr uint64_t US_PER_SECOND = 1000000;

static const struct
{
    unsigned per_second;
    unsigned burst;
} LIMITS[] = {
    [PROBE_CLASS_PORTS] = {.per_second = 50, .burst = 50},
    [PROBE_CLASS_ROUTINE] = {.per_second = 20, .burst = 4},
    [PROBE_CLASS_SUSPECT] = {.per_second = 240, .burst = 48},
    [PROBE_CLASS_OWN] = {.per_second = 40, .burst = 8},
    [PROBE_CLASS_HOSTS] = {.per_second = 10000, .burst = 1000},
};
static_assert(countof(LIMITS) == PROBE_CLASS_HOSTS + 1);

/* A probe whose caller has no result yet. */
struct flight
{
    struct probe_request request;
    uint64_t token; /* It is random, so nobody can forge a reply. */
    uint64_t deadline_ms;
    enum probe_result result; /* what the caller gets at the deadline */
    int fd;                   /* the socket of a SYN or a query, or a negative number */
};

struct confirmation
{
    struct addr addr;
    uint64_t at_ms;
};

struct probe_engine
{
    const struct context *context;
    int epoll_fd; /* It has all sockets. The data of an event is a flight's token, or an index of `icmp`. */
    uv_poll_t poll;
    struct timer timer;
    struct echo icmp[2];                      /* by whether the family is IPv6; opened at their first use */
    uint64_t spent_until_us[countof(LIMITS)]; /* Each class has used its rate up to this time. */
    struct confirmation confirmations[NODES_MAX]; /* by the last byte of the address */
    uint16_t sequence;
    unsigned n_flights;
    struct flight flights[FLIGHTS_MAX];
};

static struct port_probe describe_port_probe(const struct flight *flight)
{
    return (struct port_probe){.type = flight->request.kind == PROBE_SYN ? SOCK_STREAM : SOCK_DGRAM,
                               .to = flight->request.to,
                               .ifindex = flight->request.ifindex,
                               .query_id = (uint16_t)flight->token};
}

/* ---------------------------------------------------------------- Results */

static struct flight *find_flight(struct probe_engine *engine, uint64_t token)
{
    FOR_FIRST(flight, engine->flights, engine->n_flights) {
        if (flight->token == token) {
            return flight;
        }
    }
    return nullptr;
}

static void log_probe(const struct probe_request *request, const char *event)
{
    static const char *const PROTOCOLS[] = {[PROBE_ECHO] = "icmp", [PROBE_SYN] = "tcp", [PROBE_DNS] = "dns"};

    if (log_is_enabled(LOG_PROBE)) {
        log_write(LOG_PROBE, "to=%s protocol=%s event=%s", ADDR_TEXT(&request->to.addr),
                  PROTOCOLS[request->kind], event);
    }
}

static void finish_flight(struct probe_engine *engine, struct flight *flight, enum probe_result result)
{
    static const char *const EVENTS[] = {
        [PROBE_ANSWERED] = "reply",  [PROBE_ANSWERED_ELSEWHERE] = "reply-from-elsewhere",
        [PROBE_REFUSED] = "refused", [PROBE_REJECTED] = "icmp-error",
        [PROBE_SILENT] = "timeout",  [PROBE_NOT_SENT] = "cannot-send",
    };
    static_assert(countof(EVENTS) == PROBE_NOT_SENT + 1);
    const struct probe_request request = flight->request;

    /* A child process may share the socket for a moment, so closing it need not end its events. */
    if (flight->fd >= 0) {
        (void)epoll_ctl(engine->epoll_fd, EPOLL_CTL_DEL, flight->fd, nullptr);
    }
    fd_close(&flight->fd);
    engine->n_flights--;
    *flight = engine->flights[engine->n_flights];
    if (engine->n_flights == 0) {
        timer_stop(&engine->timer);
    }
    log_probe(&request, EVENTS[result]);
    if (request.on_result != nullptr && !context_is_closed(engine->context)) {
        request.on_result(&request, result);
    }
}

/* The VIPs of one owner share a neighbour, and the kernel needs to hear of it only now and then. */
static void confirm_neighbour(struct probe_engine *engine, const struct addr *addr)
{
    struct confirmation *last =
        &engine->confirmations[addr->bytes[addr_size(addr) - 1] % countof(engine->confirmations)];
    uint64_t now_ms = daemon_now_ms();

    if (addr_equal(&last->addr, addr) && now_ms < last->at_ms + CONFIRMATION_INTERVAL_MS) {
        return;
    }
    *last = (struct confirmation){.addr = *addr, .at_ms = now_ms};
    neighbours_confirm(addr);
}

static void on_echo(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome)
{
    struct flight *flight = find_flight(ud, tag->token);

    if (flight == nullptr) {
        return;
    }
    if (outcome == ECHO_REPLIED && addr_equal(from, &flight->request.to.addr)) {
        confirm_neighbour(ud, flight->request.via.family != 0 ? &flight->request.via : from);
        finish_flight(ud, flight, PROBE_ANSWERED);
    } else if (outcome == ECHO_REPLIED_LOCALLY) {
        flight->result = PROBE_NOT_SENT;
    } else if (outcome == ECHO_UNREACHABLE) {
        flight->result = PROBE_REJECTED; /* A reply may still follow. */
    }
}

static void read_socket(struct probe_engine *engine, struct flight *flight)
{
    const struct port_probe probe = describe_port_probe(flight);
    enum probe_result result = port_probe_read(&probe, flight->fd);

    if (result != PROBE_SILENT) {
        finish_flight(engine, flight, result);
    }
}

static void receive_answers(struct probe_engine *engine)
{
    struct epoll_event events[EVENTS_PER_TURN];
    int n_events = epoll_wait(engine->epoll_fd, events, countof(events), 0);

    for (int i = 0; i < n_events; i++) {
        uint64_t token = events[i].data.u64;
        struct flight *flight = find_flight(engine, token);

        if (token < countof(engine->icmp)) {
            echo_receive(&engine->icmp[token], FLIGHTS_MAX, on_echo, engine);
        } else if (flight != nullptr) {
            read_socket(engine, flight);
        }
    }
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    receive_answers(poll->data);
}

static struct flight *find_next_deadline(struct probe_engine *engine)
{
    struct flight *next = nullptr;

    FOR_FIRST(flight, engine->flights, engine->n_flights) {
        if (next == nullptr || flight->deadline_ms < next->deadline_ms) {
            next = flight;
        }
    }
    return next;
}

static enum probe_result find_last_result(const struct flight *flight)
{
    if (flight->fd < 0) {
        return flight->result;
    }
    const struct port_probe probe = describe_port_probe(flight);
    enum probe_result result = port_probe_read(&probe, flight->fd);
    return result == PROBE_SILENT && port_probe_is_queued(flight->fd) ? PROBE_NOT_SENT : result;
}

static void on_deadline(void *ud)
{
    struct probe_engine *engine = ud;
    uint64_t now_ms = daemon_now_ms();

    /* After a pause of this daemon, the timer fires before the loop has seen the answers. */
    receive_answers(engine);
    struct flight *flight = find_next_deadline(engine);
    while (flight != nullptr && flight->deadline_ms <= now_ms) {
        finish_flight(engine, flight, find_last_result(flight));
        flight = find_next_deadline(engine);
    }
    if (flight != nullptr) {
        timer_start(&engine->timer, on_deadline, flight->deadline_ms - now_ms);
    }
}

/* ---------------------------------------------------------------- Sending */

static int watch_socket(struct probe_engine *engine, int fd, uint32_t events, uint64_t token)
{
    struct epoll_event wanted = {.events = events, .data.u64 = token};

    if (fd < 0) {
        return fd;
    }
    return epoll_ctl(engine->epoll_fd, EPOLL_CTL_ADD, fd, &wanted) < 0 ? -errno : 0;
}

static int send_echo(struct probe_engine *engine, const struct flight *flight)
{
    const struct probe_request *request = &flight->request;
    bool is_ipv6 = request->to.addr.family == 6;
    struct echo *icmp = &engine->icmp[is_ipv6];

    if (icmp->fd < 0) {
        int err = watch_socket(engine, echo_open(icmp), EPOLLIN, is_ipv6);
        if (err < 0) {
            fd_close(&icmp->fd);
            return err;
        }
    }
    const struct echo_source source = {
        .from = request->from, .ifindex = request->ifindex, .via = request->via};
    const struct echo_tag tag = {
        .number = engine->sequence++, .token = flight->token, .repeated = request->is_retry};
    return echo_send(icmp, &request->to.addr, &source, &tag);
}

static bool is_vip(const struct context *context, const struct mirror_address *entry)
{
    return entry->marked || table_vip_by_addr(context->table, &entry->addr) != SLOT_NONE;
}

/* Replaces a source address that is a VIP, because that may leave before the answer comes. An address of the
 * same interface is preferred. The result has the family 0 if this host has no other. */
static struct addr avoid_vip(const struct context *context, const struct addr *source)
{
    const struct mirror *mirror = netlink_mirror(context->netlink);
    const struct mirror_address *chosen = mirror_find(mirror, source);
    struct addr other = {};

    if (chosen == nullptr || !is_vip(context, chosen)) {
        return *source;
    }
    FOR_ADDRESSES(own, mirror) {
        bool is_usable = own->addr.family == source->family && own->global_scope && !is_vip(context, own);

        if (is_usable && (other.family == 0 || own->ifindex == chosen->ifindex)) {
            other = own->addr;
        }
    }
    return other;
}

static int send_to_port(struct probe_engine *engine, struct flight *flight)
{
    struct port_probe probe = describe_port_probe(flight);
    struct addr source;

    int err = sockaddr_find_source(&probe.to.addr, probe.ifindex, &source);
    if (err < 0) {
        return err;
    }
    probe.from = avoid_vip(engine->context, &source);
    if (probe.from.family == 0) {
        return -EADDRNOTAVAIL;
    }
    flight->fd = port_probe_send(&probe);
    return watch_socket(engine, flight->fd, probe.type == SOCK_STREAM ? EPOLLOUT : EPOLLIN, flight->token);
}

static int start_flight(struct probe_engine *engine, struct flight *flight)
{
    const struct netlink *netlink = engine->context->netlink;
    struct addr *to = &flight->request.to.addr;

    if (netlink_has(netlink, to) || mirror_has_loopback_address(netlink_mirror(netlink), to)) {
        return -EADDRINUSE; /* This host would answer itself. */
    }
    *to = addr_without_zone(to);
    return flight->request.kind == PROBE_ECHO ? send_echo(engine, flight) : send_to_port(engine, flight);
}

bool probe_engine_has_room(const struct probe_engine *engine, enum probe_class class)
{
    uint64_t burst_us = LIMITS[class].burst * US_PER_SECOND / LIMITS[class].per_second;
    unsigned n_flights_max = class == PROBE_CLASS_HOSTS ? FLIGHTS_MAX : FLIGHTS_MAX / 2;

    return engine->n_flights < n_flights_max &&
           engine->spent_until_us[class] < daemon_now_ms() * US_PER_MS + burst_us;
}

bool probe_engine_send(struct probe_engine *engine, const struct probe_request *request)
{
    uint64_t *spent_until_us = &engine->spent_until_us[request->class];
    uint64_t now_ms = daemon_now_ms();

    if (!probe_engine_has_room(engine, request->class) || context_is_closed(engine->context)) {
        return false;
    }
    *spent_until_us =
        MAX(*spent_until_us, now_ms * US_PER_MS) + US_PER_SECOND / LIMITS[request->class].per_second;

    struct flight *flight = &engine->flights[engine->n_flights++];
    *flight = (struct flight){.request = *request,
                              .token = daemon_random() | countof(engine->icmp),
                              .deadline_ms = now_ms + request->timeout_ms,
                              .result = PROBE_SILENT,
                              .fd = -1};
    if (start_flight(engine, flight) < 0) {
        fd_close(&flight->fd);
        flight->result = PROBE_NOT_SENT;
    } else {
        log_probe(request, "sent");
    }
    timer_start_unless_due_sooner(&engine->timer, on_deadline, request->timeout_ms);
    return true;
}

struct probe_engine *probe_engine_new(const struct context *context)
{
    struct probe_engine *engine = daemon_alloc(sizeof *engine);
    uint16_t id = (uint16_t)daemon_random();

    engine->context = context;
    engine->icmp[0] = (struct echo){.fd = -1, .family = 4, .id = id};
    engine->icmp[1] = (struct echo){.fd = -1, .family = 6, .id = id};
    timer_init(&engine->timer, context, engine);
    engine->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    if (engine->epoll_fd < 0 || uv_poll_init(context->loop, &engine->poll, engine->epoll_fd) < 0) {
        daemon_exit_without_memory();
    }
    engine->poll.data = engine;
    (void)uv_poll_start(&engine->poll, UV_READABLE, on_readable); /* No other handle has the descriptor. */
    uv_unref((uv_handle_t *)&engine->poll); /* daemon.c closes the handle, like those of the timers. */
    return engine;
}

void probe_engine_free(struct probe_engine *engine)
{
    FOR_FIRST(flight, engine->flights, engine->n_flights) {
        fd_close(&flight->fd);
    }
    FOR_ALL(icmp, engine->icmp) {
        fd_close(&icmp->fd);
    }
    fd_close(&engine->epoll_fd);
    free(engine);
}
