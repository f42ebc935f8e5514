#include "daemon/reach/round.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "table/arp_limit.h"

#define RESULTS_MAX 1024
#define MOVE_SETTLE_TICKS 3 /* The new owner of a VIP gets this long to add the address. */

struct vip_schedule
{
    uint64_t move_index;
    uint32_t due_tick;
};

struct reach_round
{
    const struct context *context;
    struct echo sockets[2]; /* indexed by whether the family is IPv6 */
    uint32_t tick;
    int own_slot;
    unsigned n_results;
    uint64_t urgent_vips[VIPS_MAX / 64];
    struct asked_vip results[RESULTS_MAX];
    struct vip_schedule vips[VIPS_MAX];
};

struct reach_round *reach_round_new(const struct context *context)
{
    struct reach_round *round = daemon_alloc(sizeof *round);

    round->context = context;
    /*
     * The ICMP id is the pid, as with ping, and need not be unique. A reply is matched to its probe by the
     * token that it carries.
     */
    round->sockets[0] = (struct echo){.fd = -1, .family = 4, .id = (uint16_t)getpid(), .answers = true};
    round->sockets[1] = (struct echo){.fd = -1, .family = 6, .id = (uint16_t)getpid(), .answers = true};
    return round;
}

void reach_round_free(struct reach_round *round)
{
    free(round);
}

int reach_round_open(struct reach_round *round)
{
    int ipv4_fd = echo_open(&round->sockets[0]);
    int ipv6_fd = echo_open(&round->sockets[1]);

    return ipv4_fd < 0 && ipv6_fd < 0 ? ipv4_fd : 0;
}

void reach_round_close(struct reach_round *round)
{
    FOR_ALL(socket, round->sockets) {
        fd_close(&socket->fd);
    }
}

bool reach_round_begin_tick(struct reach_round *round)
{
    round->tick++;
    round->n_results = 0;
    round->own_slot = context_own_slot(round->context);
    return round->context->caught_up && !context_is_stopping(round->context) && round->own_slot != SLOT_NONE;
}

void reach_round_end_tick(struct reach_round *round)
{
    if (round->n_results > 0) {
        POST_EVENT(round->context, EV_ASKED, .asked = {.list = round->results, .n = round->n_results});
    }
}

uint32_t reach_round_get_current_tick(const struct reach_round *round)
{
    return round->tick;
}

bool reach_round_is_tick_recent(const struct reach_round *round, uint32_t tick, uint32_t max_age_ticks)
{
    return tick != 0 && round->tick - tick <= max_age_ticks;
}

int reach_round_get_own_node_slot(const struct reach_round *round)
{
    return round->own_slot;
}

const struct node *reach_round_get_own_node(const struct reach_round *round)
{
    return &round->context->table->nodes[round->own_slot];
}

bool reach_round_must_spare_owners(const struct reach_round *round)
{
    constexpr int PROMPT_VIPS_MAX = 2; /* An owner takes so many VIPs within a second. */
    const struct table *table = round->context->table;

    return table->n_vips > PROMPT_VIPS_MAX &&
           arp_limit_applies(table->settings.announce_rate, arp_limit_count_vips(table));
}

uint64_t reach_round_get_vip_move_index(const struct reach_round *round, int vip)
{
    return round->vips[vip].move_index;
}

bool reach_round_detect_vip_move(struct reach_round *round, int vip)
{
    uint64_t move_index = round->context->table->vips[vip].moved;

    if (round->vips[vip].move_index == move_index) {
        return false;
    }
    round->vips[vip].move_index = move_index;
    reach_round_schedule_probe(round, vip, MOVE_SETTLE_TICKS, true);
    return true;
}

void reach_round_schedule_probe(struct reach_round *round, int vip, uint32_t delay_ticks, bool is_urgent)
{
    round->vips[vip].due_tick = round->tick + delay_ticks;
    bitset_assign(round->urgent_vips, vip, is_urgent);
}

bool reach_round_is_probe_due(const struct reach_round *round, int vip)
{
    return (int32_t)(round->tick - round->vips[vip].due_tick) >= 0;
}

const uint64_t *reach_round_get_urgent_vips(const struct reach_round *round)
{
    return round->urgent_vips;
}

static const char *format_probe_result(enum reach verdict)
{
    switch (verdict) {
    case REACH_UNKNOWN:
        return "unknown";
    case REACH_ANSWERED:
    case REACH_ANSWERED_FAR:
        return "replies";
    case REACH_SILENT:
        return "stopped-replying";
    case REACH_NO_NEIGHBOUR:
        return "no-arp-or-nd-reply";
    case REACH_FILTERED:
        return "probes-may-be-filtered";
    case REACH_OTHER_MAC:
        return "mac-address-of-another-host";
    case REACH_NOT_PASSED:
        return "not-forwarded-by-network";
    case REACH_CLOSED:
        return "only-owner-address-replies";
    case REACH_NO_ROUTE:
        return "no-return-route";
    case REACH_ALONE:
        return "no-host-replies-on-link";
    case REACH_NO_ARP:
        return "arp-replies-disabled";
    case REACH_DROPPED:
        return "dropped-by-rp-filter";
    case REACH_NO_GATEWAY:
        return "no-route-beyond-subnet";
    case REACH_GATEWAY_SILENT:
        return "gateway-does-not-reply";
    case REACH_MUTE:
        return "replies-dropped-by-firewall";
    }
    abort();
}

void reach_round_log_probe(const struct reach_round *round, int vip, const struct addr *to,
                           const char *protocol, const char *event)
{
    if (log_is_enabled(LOG_PROBE)) {
        const char *name = vip == SLOT_NONE ? "-" : round->context->table->vips[vip].name;
        log_write(LOG_PROBE, "vip=%s to=%s protocol=%s event=%s", name, ADDR_TEXT(to), protocol, event);
    }
}

void reach_round_add_result(struct reach_round *round, int vip, enum reach result)
{
    if (log_is_enabled(LOG_PROBE_VERDICT)) {
        log_write(LOG_PROBE_VERDICT, "vip=%s verdict=%s", round->context->table->vips[vip].name,
                  format_probe_result(result));
    }
    if (round->n_results == RESULTS_MAX) {
        return; /* The result is dropped. The VIP's next probe gives another one. */
    }
    round->results[round->n_results++] = (struct asked_vip){
        .moved = round->vips[vip].move_index, .item = {.vip = (uint16_t)vip, .reach = (uint8_t)result}};
}

int reach_round_send_echo(const struct reach_round *round, const struct addr *to,
                          const struct echo_source *source, const struct echo_tag *tag)
{
    return echo_send(&round->sockets[to->family == 6], to, source, tag);
}

void reach_round_resolve_neighbour(const struct reach_round *round, const struct addr *neighbour)
{
    (void)reach_round_send_echo(round, neighbour, NULL,
                                &(struct echo_tag){0}); /* An error is like a lost packet. */
}

void reach_round_receive_echoes(const struct reach_round *round, unsigned max, echo_cb *callback, void *ud)
{
    struct pollfd polled[LENGTH(round->sockets)];

    /* One poll() is cheaper than reading the two queues of each socket, which are usually empty. */
    for (size_t i = 0; i < LENGTH(polled); i++) {
        polled[i] = (struct pollfd){.fd = round->sockets[i].fd, .events = POLLIN};
    }
    if (poll(polled, LENGTH(polled), 0) == 0) {
        return;
    }
    FOR_ALL(socket, round->sockets) {
        echo_receive(socket, max, callback, ud);
    }
}
