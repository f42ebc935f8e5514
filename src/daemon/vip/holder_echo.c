/* Asks the kernel of a stateless VIP's holder whether it serves. See holder_echo.h. */

#include "daemon/vip/holder_echo.h"

#include "io/net/echo.h"
#include "io/net/syn_probe.h"
#include "io/process/handles.h"

#define ECHOES_PER_TURN 64
#define REQUESTS_MAX 8   /* Only so many silent holders are asked at the same time with a SYN. */
#define SAME_ROUND_MS 35 /* The requests of one round are closer together, and two rounds are not. */
#define REQUEST_LIFETIME_MS 70

/* An echo request that has had no reply so far. */
struct request
{
    int vip;
    uint64_t sent_ms; /* 0 if the element is free */
    int syn_fd;       /* negative until the request is repeated */
};

struct holder_echo
{
    struct handles handles;
    const struct context *context;
    struct echo sockets[2]; /* by whether the family is IPv6 */
    struct lasting_poll polls[2];
    uint64_t token;
    uv_timer_t timer; /* It ends the requests after the last round. */
    struct request requests[REQUESTS_MAX];
};

static void end_request(struct request *request)
{
    fd_close(&request->syn_fd);
    request->sent_ms = 0;
}

static void end_all_requests(uv_timer_t *timer)
{
    struct holder_echo *echo = timer->data;

    FOR_ALL(request, echo->requests) {
        end_request(request);
    }
}

/* Returns the VIP's request, or else the oldest one. */
static struct request *find_request(struct holder_echo *echo, int vip)
{
    struct request *oldest = &echo->requests[0];

    FOR_ALL(request, echo->requests) {
        if (request->sent_ms != 0 && request->vip == vip) {
            return request;
        }
        if (request->sent_ms < oldest->sent_ms) {
            oldest = request;
        }
    }
    return oldest;
}

/* A firewall may block pings. So a round's second request comes with a SYN to the cluster's port, and the
 * later ones look for its answer. */
static void ask_by_syn(struct holder_echo *echo, int vip, unsigned ifindex)
{
    const struct context *context = echo->context;
    const struct addr *addr = context_vip_addr(context, vip);
    const struct node *self = context_find_node(context, context->self);
    struct request *request = find_request(echo, vip);
    uint64_t now_ms = daemon_now_ms();

    if (request->vip != vip || now_ms > request->sent_ms + SAME_ROUND_MS) {
        end_request(request);
    } else if (request->syn_fd < 0 && self != NULL) {
        request->syn_fd = syn_probe_start(&(struct endpoint){.addr = *addr, .port = self->at.port}, ifindex);
    } else if (syn_probe_is_answered(request->syn_fd, addr)) {
        end_request(request);
        POST_EVENT(context, EV_ECHO, .echo = *addr);
        return;
    }
    request->vip = vip;
    request->sent_ms = now_ms;
    /* Only a closed timer fails. */
    (void)uv_timer_start(&echo->timer, end_all_requests, REQUEST_LIFETIME_MS, 0);
}

void holder_echo_send(struct holder_echo *echo, int vip)
{
    const struct context *context = echo->context;
    const struct addr *addr = context_vip_addr(context, vip);
    const struct link *link = core_link_for(context->core, vip);
    const struct echo_tag tag = {.number = (uint16_t)vip, .token = echo->token};

    if (link == NULL || echo->handles.closed) {
        return;
    }
    const struct echo_source source = {.ifindex = netlink_index(context->netlink, link->name)};
    /* A request that cannot be sent counts as unanswered. */
    (void)!echo_send(&echo->sockets[addr->family == 6], addr, &source, &tag);
    if (!netlink_has(context->netlink, addr)) {
        ask_by_syn(echo, vip, source.ifindex);
    }
}

static void on_echo(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome)
{
    const struct holder_echo *echo = ud;

    if (outcome != ECHO_REPLIED || tag->token != echo->token || tag->number >= VIPS_MAX ||
        echo->handles.closed) {
        return;
    }
    const struct addr *addr = context_vip_addr(echo->context, tag->number);
    const struct addr without_zone = addr_without_zone(addr);
    if (addr_equal(from, &without_zone)) { /* The slot may have another VIP by now. */
        POST_EVENT(echo->context, EV_ECHO, .echo = *addr);
    }
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct holder_echo *echo = poll->data;

    echo_receive(&echo->sockets[poll == &echo->polls[1].handle], ECHOES_PER_TURN, on_echo, echo);
}

static void close_sockets(void *self)
{
    struct holder_echo *echo = self;

    FOR_ALL(socket, echo->sockets) {
        fd_close(&socket->fd);
    }
    FOR_ALL(request, echo->requests) {
        end_request(request);
    }
}

static void open_socket(struct holder_echo *echo, uint8_t family)
{
    struct echo *socket = &echo->sockets[family == 6];
    struct lasting_poll *poll = &echo->polls[family == 6];

    *socket = (struct echo){.family = family, .id = (uint16_t)echo->token};
    if (echo_open(socket) < 0 || uv_poll_init(echo->handles.loop, &poll->handle, socket->fd) != 0) {
        return;
    }
    handles_add(echo, &poll->handle);
    (void)log_error(LOG_NETLINK, "echo", handles_start_lasting_poll(poll, on_readable));
}

struct holder_echo *holder_echo_open(const struct context *context)
{
    struct holder_echo *echo = HANDLES_NEW(struct holder_echo, context->loop, close_sockets);

    if (echo == NULL) {
        daemon_exit_without_memory();
    }
    echo->context = context;
    echo->token = daemon_random();
    FOR_ALL(request, echo->requests) {
        request->syn_fd = -1;
    }
    handles_add_timer(echo, &echo->timer);
    open_socket(echo, 4);
    open_socket(echo, 6);
    return echo;
}

void holder_echo_close(struct holder_echo *echo)
{
    handles_close(echo);
}
