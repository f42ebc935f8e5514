/* Asks the kernel of a stateless VIP's holder whether it serves. See holder_echo.h. */

#include "daemon/vip/holder_echo.h"

#include "daemon/vip/holder_syn.h"
#include "io/net/echo.h"
#include "io/process/handles.h"
#include "ownership/holder/stateless/link_decision.h"

#define ECHOES_PER_TURN 64

struct holder_echo
{
    struct handles handles;
    const struct context *context;
    struct echo sockets[2]; /* by whether the family is IPv6 */
    struct lasting_poll polls[2];
    uint64_t token;
    struct holder_syn *syn;
    uint64_t is_unanswered[VIPS_MAX / 64]; /* the VIPs whose last echo request has had no echo reply */
};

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
    if (bitset_test(echo->is_unanswered, vip) && !netlink_has(context->netlink, addr) &&
        link_decision_trusts_syn(context->core, (unsigned)vip, daemon_now())) {
        holder_syn_send(echo->syn, addr, source.ifindex); /* A firewall may block pings. */
    }
    bitset_assign(echo->is_unanswered, vip, true);
}

static void on_echo(void *ud, const struct addr *from, const struct echo_tag *tag, enum echo_outcome outcome)
{
    struct holder_echo *echo = ud;

    if (outcome != ECHO_REPLIED || tag->token != echo->token || tag->number >= VIPS_MAX ||
        echo->handles.closed) {
        return;
    }
    const struct addr *addr = context_vip_addr(echo->context, tag->number);
    const struct addr without_zone = addr_without_zone(addr);
    if (addr_equal(from, &without_zone)) { /* The slot may have another VIP by now. */
        bitset_assign(echo->is_unanswered, tag->number, false);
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
    echo->syn = holder_syn_open(context);
    open_socket(echo, 4);
    open_socket(echo, 6);
    return echo;
}

void holder_echo_close(struct holder_echo *echo)
{
    if (echo == nullptr) {
        return;
    }
    holder_syn_close(echo->syn);
    handles_close(echo);
}
