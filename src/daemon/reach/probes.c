#include "daemon/reach/probes.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "daemon/reach/self_check.h"
#include "io/net/neighbours.h"
#include "io/net/sockaddr.h"
#include "ownership/standing/standing.h"

/*
 * The size of a second ring of echo probes, for probes of nodes on the interfaces after the first
 * EAGER_LINKS_MAX. With their own ring they cannot overwrite the probes of VIPs.
 */
#define LINK_PROBES_MAX 512
#define TCP_PROBES_MAX 16

_Static_assert(ECHO_PROBES_MAX + LINK_PROBES_MAX <= ECHO_TO_ROUTER,
               "the sequence number tells whose echo it is");

struct echo_probe
{
    bool is_outstanding;
    uint64_t token;
    struct probe_target target;
};

struct tcp_probe
{
    bool is_outstanding;
    int fd;
    struct probe_target target;
};

struct reach_probes
{
    const struct context *context;
    const struct reach_round *round;
    const struct reach_probes_ops *ops;
    void *ud;
    uint32_t next_node;
    unsigned next_echo;
    unsigned next_link_echo;
    struct tcp_probe tcp[TCP_PROBES_MAX];
    /*
     * Two rings, one after the other: ECHO_PROBES_MAX entries, and then LINK_PROBES_MAX entries that never
     * time out. An echo's sequence number is its index in this array.
     */
    struct echo_probe echoes[ECHO_PROBES_MAX + LINK_PROBES_MAX];
};

struct reach_probes *reach_probes_new(const struct context *context, const struct reach_round *round,
                                      const struct reach_probes_ops *ops, void *ud)
{
    struct reach_probes *probes = daemon_alloc(sizeof *probes);

    probes->context = context;
    probes->round = round;
    probes->ops = ops;
    probes->ud = ud;
    return probes;
}

void reach_probes_free(struct reach_probes *probes)
{
    free(probes);
}

void reach_probes_close(struct reach_probes *probes)
{
    FOR_ALL(probe, probes->tcp) {
        if (probe->is_outstanding) {
            fd_close(&probe->fd);
            probe->is_outstanding = false;
        }
    }
}

static void log_probe_event(const struct reach_probes *probes, const struct probe_target *target,
                            const char *protocol, const char *event)
{
    reach_round_log_probe(probes->round, target->vip, &target->addr, protocol, event);
}

/* ---------------------------------------------------------------- Sending probes */

/* Returns a copy of `target` with the facts about a probe that is sent now. */
static struct probe_target stamp_target(const struct reach_probes *probes, const struct probe_target *target)
{
    struct probe_target stamped = *target;

    stamped.sent_tick = reach_round_get_current_tick(probes->round);
    stamped.is_premature = target->vip != SLOT_NONE && standing_knows_that_owner_lacks_vip(
                                                           probes->context->core, target->vip, daemon_now());
    return stamped;
}

/* Returns the sequence number for a new echo to `target`. It reuses the oldest entry of the target's ring. */
static unsigned allocate_sequence_number(struct reach_probes *probes, const struct probe_target *target)
{
    if (target->vip == SLOT_NONE && target->link >= EAGER_LINKS_MAX) {
        return ECHO_PROBES_MAX + probes->next_link_echo++ % LINK_PROBES_MAX;
    }
    return probes->next_echo++ % ECHO_PROBES_MAX;
}

bool reach_probes_send_echo(struct reach_probes *probes, const struct probe_target *target, bool is_repeated)
{
    unsigned number = allocate_sequence_number(probes, target);
    struct echo_probe *probe = &probes->echoes[number];

    probe->target = stamp_target(probes, target);
    probe->token = daemon_random();
    const struct echo_tag tag = {.number = (uint16_t)number, .token = probe->token, .repeated = is_repeated};
    int err =
        reach_round_send_echo(probes->round, &target->addr, &(struct echo_source){.via = target->via}, &tag);
    probe->is_outstanding = err == 0;
    log_probe_event(probes, target, "icmp", err == 0 ? "sent" : "cannot-send");
    return probe->is_outstanding;
}

static struct tcp_probe *find_free_tcp_probe(struct reach_probes *probes)
{
    FOR_ALL(probe, probes->tcp) {
        if (!probe->is_outstanding) {
            return probe;
        }
    }
    return NULL;
}

bool reach_probes_start_tcp(struct reach_probes *probes, const struct probe_target *target)
{
    const struct linger reset_on_close = {.l_onoff = 1}; /* A reset leaves no TIME_WAIT state behind. */
    const struct endpoint to = {.addr = target->addr,
                                .port = probes->context->table->nodes[target->node].at.port};
    struct tcp_probe *probe = find_free_tcp_probe(probes);

    if (!probe) {
        return false;
    }
    probe->fd = socket_to(NULL, &to, SOCK_STREAM);
    log_probe_event(probes, target, "tcp", probe->fd >= 0 ? "sent" : "cannot-send");
    if (probe->fd < 0) {
        return false;
    }
    /* An error is ignored: without SO_LINGER the connection merely ends with a FIN instead of a reset. */
    (void)setsockopt(probe->fd, SOL_SOCKET, SO_LINGER, &reset_on_close, sizeof reset_on_close);
    probe->target = stamp_target(probes, target);
    probe->is_outstanding = true;
    return true;
}

/*
 * Advances the round-robin cursor to the next node slot. Returns whether that slot has another node with an
 * address in the VIP's subnet; `ret` then has that node and address.
 */
static bool advance_to_next_node_in_subnet(struct reach_probes *probes, const struct addr *vip,
                                           struct probe_target *ret)
{
    /* Each node begins with its successor, so that the first node need not reply to all others at once. */
    unsigned self = (unsigned)reach_round_get_own_node_slot(probes->round);
    int slot = (int)((self + probes->next_node++) % NODES_MAX);
    const struct node *node = &probes->context->table->nodes[slot];

    ret->node = (int8_t)slot;
    return slot != (int)self && node->used && node_address_beside(node, vip, &ret->addr);
}

void reach_probes_send_to_nodes(struct reach_probes *probes, int link, const struct addr *vip)
{
    struct probe_target target = {.vip = SLOT_NONE, .link = (int16_t)link, .owner_link = SLOT_NONE};
    int n_sent = 0;

    for (int i = 0; i < NODES_MAX && n_sent < NODES_PROBED_PER_LINK; i++) {
        if (!advance_to_next_node_in_subnet(probes, vip, &target)) {
            continue;
        }
        if (reach_probes_send_echo(probes, &target, false)) {
            n_sent++;
        }
    }
}

bool reach_probes_pick_node_address(struct reach_probes *probes, const struct addr *vip, struct addr *ret)
{
    struct probe_target target;

    for (int i = 0; i < NODES_MAX; i++) {
        if (advance_to_next_node_in_subnet(probes, vip, &target)) {
            *ret = target.addr;
            return true;
        }
    }
    return false;
}

/* ---------------------------------------------------------------- Replies and timeouts */

/*
 * Returns the probe to which an echo reply belongs. Returns NULL if the probe's entry has been reused since,
 * or if this module did not send the echo.
 */
static struct echo_probe *find_probe_for_echo_reply(struct reach_probes *probes, const struct addr *from,
                                                    const struct echo_tag *tag)
{
    struct echo_probe *probe = &probes->echoes[tag->number % LENGTH(probes->echoes)];

    if ((tag->number & ECHO_TO_ROUTER) != 0 || probe->token != tag->token ||
        !addr_equal(from, &probe->target.addr)) {
        return NULL;
    }
    return probe;
}

static void finish_answered_echo_probe(struct reach_probes *probes, struct echo_probe *probe, bool is_local)
{
    if (probe && probe->is_outstanding) {
        probe->is_outstanding = false;
        log_probe_event(probes, &probe->target, "icmp", is_local ? "reply-from-this-host" : "reply");
        if (!is_local) {
            const struct probe_target *target = &probe->target;
            neighbours_confirm(target->via.family != 0 ? &target->via : &target->addr);
        }
        probes->ops->echo_answered(probes->ud, &probe->target, is_local);
    }
}

static void on_echo_received(void *ud, const struct addr *from, const struct echo_tag *tag,
                             enum echo_outcome outcome)
{
    struct reach_probes *probes = ud;
    struct echo_probe *probe = find_probe_for_echo_reply(probes, from, tag);

    switch (outcome) {
    case ECHO_REPLIED:
        if ((tag->number & ECHO_TO_ROUTER) != 0) {
            probes->ops->router_replied(probes->ud, from, tag);
        }
        finish_answered_echo_probe(probes, probe, false);
        break;
    case ECHO_REPLIED_LOCALLY:
        finish_answered_echo_probe(probes, probe, true);
        break;
    case ECHO_UNREACHABLE:
        if (probe) {
            log_probe_event(probes, &probe->target, "icmp", "host-unreachable");
            probes->ops->echo_unreachable(probes->ud, &probe->target);
        }
        break;
    case ECHO_REPLY_BLOCKED:
        probes->ops->own_reply_dropped(probes->ud, from);
        break;
    }
}

static bool has_probe_timed_out(const struct reach_probes *probes, const struct probe_target *target)
{
    return reach_round_get_current_tick(probes->round) - target->sent_tick >= PROBE_TIMEOUT_TICKS;
}

static void poll_tcp_probe(struct reach_probes *probes, struct tcp_probe *probe)
{
    int err = socket_await(probe->fd, 0);

    if (err == -ETIMEDOUT && !has_probe_timed_out(probes, &probe->target)) {
        return;
    }
    fd_close(&probe->fd);
    probe->is_outstanding = false;
    bool is_answered = err == 0 || err == -ECONNREFUSED || err == -ECONNRESET;
    log_probe_event(probes, &probe->target, "tcp", is_answered ? "reply" : "no-reply");
    probes->ops->tcp_finished(probes->ud, &probe->target, is_answered);
}

void reach_probes_poll(struct reach_probes *probes)
{
    reach_round_receive_echoes(probes->round, ECHO_PROBES_MAX, on_echo_received, probes);
    FOR_FIRST(probe, probes->echoes, ECHO_PROBES_MAX) {
        if (probe->is_outstanding && has_probe_timed_out(probes, &probe->target)) {
            probe->is_outstanding = false;
            log_probe_event(probes, &probe->target, "icmp", "timeout");
            probes->ops->echo_timed_out(probes->ud, &probe->target);
        }
    }
    FOR_ALL(probe, probes->tcp) {
        if (probe->is_outstanding) {
            poll_tcp_probe(probes, probe);
        }
    }
}
