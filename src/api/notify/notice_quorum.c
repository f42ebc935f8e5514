/* Composes the message of a node that has no quorum, and finds the VIPs that it must name. */

#include <string.h>

#include "api/notify/notice_parts.h"
#include "api/request/call.h"
#include "api/request/stateless_holder.h"
#include "api/vip/served.h"
#include "base/buffer.h"
#include "wire/value.h"

#define NAMED_DOUBTS_MAX 16

/* A member that holds a VIP reports its faults itself, or its leader does. */
static bool is_held_by_other_member(const struct api_view *view, int slot,
                                    const struct answered_owners *answered)
{
    const struct vip *vip = &view->table->vips[slot];
    uint64_t owners = vip->settings.stateless ? answered->of_stateless : answered->of_exclusive;

    return api_get_link_holder(view, slot) == SLOT_NONE && vip->owner != SLOT_NONE &&
           has_bit(owners, vip->owner);
}

bool notice_find_vips_in_doubt(const struct api_view *view, const struct answered_owners *answered,
                               uint64_t ret[VIPS_MAX / 64])
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(view, &arena);
    struct served_scan scan;
    bool has_any = false;

    memset(ret, 0, VIPS_MAX / 8);
    api_begin_served_scan(&call, &scan);
    FOR_VIPS(slot, vip, view->table) {
        if (!vip->settings.enabled || is_held_by_other_member(view, slot, answered)) {
            continue;
        }
        if (api_judge_served(&call, &scan, slot).state != SERVED_YES) {
            bitset_assign(ret, slot, true);
            has_any = true;
        }
    }
    return has_any;
}

static void name_doubted_vips(struct notice *notice, const uint64_t *doubted)
{
    const struct table *table = notice->view->table;
    struct buffer names = buffer_from_array(notice->doubted_vips, sizeof notice->doubted_vips);
    unsigned n_vips = 0;

    FOR_VIPS(slot, vip, table) {
        if (!bitset_test(doubted, slot) || !notice_filter_matches_vip(table, notice->receiver, slot)) {
            continue;
        }
        if (n_vips < NAMED_DOUBTS_MAX) {
            buffer_append(buffer_append_separator(&names, ", "), vip->name);
        }
        n_vips++;
    }
    if (n_vips > NAMED_DOUBTS_MAX) {
        buffer_print(&names, ", and %u more", n_vips - NAMED_DOUBTS_MAX);
    }
    if (n_vips > 0) {
        buffer_print(&notice->text, "  %s may be down: %s\n", n_vips == 1 ? "This VIP" : "These VIPs",
                     notice->doubted_vips);
    }
}

struct notice *notice_compose_quorum_message(const struct api_view *view, const struct receiver *receiver,
                                             const struct quorum_message *message)
{
    const char *cluster = view->table->cluster;
    const char *node = view->daemon->node;
    struct notice *notice = notice_allocate(view, receiver);

    if (notice == NULL) {
        return NULL;
    }
    notice_count_vips_by_state(notice);
    notice->is_about_quorum = true;
    notice->quorum_lost_ms = message->since_ms;
    notice->severity = message->severity;
    notice->over = message->is_over;
    notice->has_warned = message->has_warned;
    TEXT_PRINT(notice->incident, "%.40s-%.40s-quorum-%ju", cluster, receiver->name, view->daemon->id);
    TEXT_PRINT(notice->id, "%.110s-%jd-%d-%u", notice->incident, message->since_ms, message->is_over,
               message->number);
    buffer_print(&notice->text, "What happened\n  %s  node %s lost its quorum\n\nNow\n",
                 CLOCK_TEXT(message->since_ms, "%T"), node);
    if (message->has_left) {
        TEXT_PRINT(notice->title, "[%s] resolved: node %s has left the cluster", cluster, node);
        buffer_append(&notice->text, "  The cluster has gone on without this node\n");
    } else if (message->is_over && message->lacks_quorum) {
        TEXT_PRINT(notice->title, "[%s] resolved: all VIPs are served again, but node %s still has no quorum",
                   cluster, node);
        notice_write_problems(notice, &notice->text);
    } else if (message->is_over) {
        TEXT_PRINT(notice->title, "[%s] resolved: node %s has a quorum again", cluster, node);
        buffer_append(&notice->text, "  The node has a quorum\n");
    } else if (message->severity == SEVERITY_WARNING) {
        TEXT_PRINT(notice->title, "[%s] node %s has no quorum, but all VIPs are served", cluster, node);
        notice_write_problems(notice, &notice->text);
    } else {
        TEXT_PRINT(notice->title, "[%s] node %s has no quorum: VIPs may be down", cluster, node);
        name_doubted_vips(notice, message->doubted_vips);
        notice_write_problems(notice, &notice->text);
    }
    buffer_print(&notice->text, "\nFor details, run vipctl status on %s\n", node);
    return notice;
}
