/* Makes one page of a lost quorum and of the outage that follows it. See page_handover.h. */

#include "daemon/notify/page_handover.h"

#include <stdlib.h>

#include "daemon/cluster/forward.h"

#define REPORT_INTERVAL_MS 1000u
/* A node stops waiting for a leader that does not reply. A pause of the node counts as one interval. */
#define UNANSWERED_INTERVALS_MAX 5
/* A report outlasts a pause of the leader. After a longer one, the leader waits for new reports anyway. */
#define REPORT_LIFETIME_MS 8000u
#define REPORT_ARENA_BYTES 4096

/* The last report of one node. */
struct page_report
{
    uint64_t node_id;
    uint16_t receivers;
    uint64_t expires_ms;
};

struct page_handover
{
    const struct context *context;
    const struct members *members;

    /* This node's own pages */
    bool is_released; /* They stay so, because their resolution may be under way. */
    bool is_report_due;
    uint32_t n_unanswered; /* the intervals that have begun since the last reply */
    uint64_t next_interval_ms;

    /* The leader's state */
    bool is_outage_over;
    uint16_t new_receivers;
    struct page_report reports[NODES_MAX]; /* by slot */
};

struct page_handover *page_handover_new(const struct context *context, const struct members *members)
{
    struct page_handover *handover = daemon_alloc(sizeof *handover);

    handover->context = context;
    handover->members = members;
    return handover;
}

void page_handover_free(struct page_handover *handover)
{
    free(handover);
}

static void store_report(struct page_handover *handover, uint64_t from, uint16_t receivers)
{
    int slot = table_node_by_id(handover->context->table, from);
    uint64_t now_ms = daemon_now_ms();

    if (slot == SLOT_NONE) {
        return;
    }
    struct page_report *report = &handover->reports[slot];
    if (report->node_id != from || now_ms >= report->expires_ms || report->receivers != receivers) {
        handover->new_receivers |= receivers;
    }
    *report = (struct page_report){
        .node_id = from, .receivers = receivers, .expires_ms = now_ms + REPORT_LIFETIME_MS};
}

static void handle_reply(struct page_handover *handover, bool keeps_pages)
{
    handover->n_unanswered = 0;
    handover->is_released |= !keeps_pages;
}

bool page_handover_receive_report(struct page_handover *handover, uint64_t from, const struct value *args)
{
    if (value_get(args, "keeps_pages") != NULL) {
        if (from == core_leader(handover->context->core)) {
            handle_reply(handover, value_get_bool(args, "keeps_pages", false));
        }
        return true;
    }
    if (value_get(args, "open_pages") == NULL) {
        return false;
    }
    if (core_is_leader(handover->context->core)) {
        AUTO_ARENA(arena, REPORT_ARENA_BYTES);
        const struct value *reply = value_row(&arena, "keeps_pages %d", !handover->is_outage_over);

        store_report(handover, from, (uint16_t)value_get_uint(args, "open_pages", 0));
        /* The node repeats its report if the reply is lost. */
        (void)forward_notify_node(handover->members, from, "notify.report", reply, &arena);
    }
    return true;
}

/* Returns whether the report was sent. */
static bool send_report(struct page_handover *handover, uint16_t receivers)
{
    const struct context *context = handover->context;

    if (core_is_leader(context->core)) {
        store_report(handover, context->self, receivers);
        handle_reply(handover, !handover->is_outage_over);
        return true;
    }
    AUTO_ARENA(arena, REPORT_ARENA_BYTES);
    const struct value *args = value_row(&arena, "open_pages %ju", (uint64_t)receivers);
    return forward_notify_leader(context, handover->members, "notify.report", args, &arena);
}

bool page_handover_report_pages(struct page_handover *handover, uint16_t receivers)
{
    uint64_t now_ms = daemon_now_ms();

    if (receivers == 0) {
        return false;
    }
    if (now_ms >= handover->next_interval_ms) {
        handover->next_interval_ms = now_ms + REPORT_INTERVAL_MS;
        handover->is_released |= handover->n_unanswered >= UNANSWERED_INTERVALS_MAX;
        handover->is_report_due = true;
        handover->n_unanswered++;
    }
    if (!handover->is_released && handover->is_report_due) {
        handover->is_report_due = !send_report(handover, receivers);
    }
    return !handover->is_released;
}

void page_handover_reset(struct page_handover *handover)
{
    handover->is_released = false;
    handover->n_unanswered = 0;
    handover->next_interval_ms = 0;
}

void page_handover_set_outage_over(struct page_handover *handover, bool is_over)
{
    handover->is_outage_over = is_over;
}

uint16_t page_handover_get_paged_receivers(const struct page_handover *handover)
{
    uint64_t now_ms = daemon_now_ms();
    uint16_t receivers = 0;

    FOR_ALL(report, handover->reports) {
        if (now_ms < report->expires_ms) {
            receivers |= report->receivers;
        }
    }
    return receivers;
}

uint16_t page_handover_take_new_receivers(struct page_handover *handover)
{
    uint16_t receivers = handover->new_receivers;

    handover->new_receivers = 0;
    return receivers;
}

uint64_t page_handover_get_reporters(const struct page_handover *handover, int receiver)
{
    uint64_t nodes = 0;

    FOR_EACH_NODE(slot, node, handover->context->table) {
        bool is_running = node->id == handover->context->self ||
                          peers_is_connected(members_peers(handover->members), node->id);
        const struct page_report *report = &handover->reports[slot];

        if (is_running && report->node_id == node->id && has_bit(report->receivers, receiver)) {
            nodes |= 1ull << slot;
        }
    }
    return nodes;
}
