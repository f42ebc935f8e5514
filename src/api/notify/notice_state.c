/* Describes the present state of the cluster in a notification. */

#include "api/notify/notice_parts.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/status/doctor.h"
#include "api/status/summary.h"
#include "base/buffer.h"
#include "wire/value.h"

#define LISTED_OWNERS_MAX 20 /* If more VIPs than this are held, a notification omits their owners. */

/* Heartbeats go only to voters, so any other node that has a quorum goes by its table. */
static bool knows_only_table(const struct api_view *view)
{
    int self = table_node_by_id(view->table, view->daemon->id);

    return api_has_quorum(view) && !core_is_leader(view->core) &&
           (self == SLOT_NONE || !has_bit(view->table->voters, self));
}

static enum vip_state get_vip_state(const struct api_view *view, int slot)
{
    const struct vip *vip = &view->table->vips[slot];

    if (!knows_only_table(view)) {
        return notice_get_vip_state(view, slot);
    }
    if (!vip->settings.enabled) {
        return VIP_DISABLED;
    }
    return vip->owner != SLOT_NONE && view->table->nodes[vip->owner].status == NODE_ADMITTED ? VIP_HELD
                                                                                             : VIP_UNHELD;
}

void notice_count_vips_by_state(struct notice *notice)
{
    const struct api_view *view = notice->view;
    uint32_t counts[VIP_STATES_N] = {0};

    for (int slot = 0; slot < view->table->vips_end; slot++) {
        if (!notice_filter_matches_vip(view->table, notice->receiver, slot)) {
            continue;
        }
        counts[get_vip_state(view, slot)]++;
    }
    notice->held = counts[VIP_HELD];
    notice->moving = counts[VIP_MOVING] + counts[VIP_ATTACHING];
    notice->unheld = counts[VIP_UNHELD];
    notice->disabled = counts[VIP_DISABLED];
}

/* Writes a line like "Current owners: web on b, db on c", unless too many VIPs are held. */
static void write_vip_owners(const struct notice *notice, struct buffer *text)
{
    const struct table *table = notice->view->table;
    bool is_first = true;

    if (notice->held == 0 || notice->held > LISTED_OWNERS_MAX) {
        return;
    }
    for (int slot = 0; slot < table->vips_end; slot++) {
        const struct vip *vip = &table->vips[slot];

        if (notice_filter_matches_vip(table, notice->receiver, slot) &&
            get_vip_state(notice->view, slot) == VIP_HELD) {
            buffer_print(text, "%s%s on %s", is_first ? "  Current owners: " : ", ", vip->name,
                         api_get_node_name(table, vip->owner));
            is_first = false;
        }
    }
    if (!is_first) {
        buffer_append(text, "\n");
    }
}

static void write_indented_line_if_not_empty(const char *line, struct buffer *text)
{
    if (line != NULL) {
        buffer_print(text, "    %s\n", line);
    }
}

/* Writes one of the cluster's problems: its cause, the command to run, and its effect. */
static void write_problem(const struct listed_finding *problem, struct buffer *text)
{
    const struct finding *details = &problem->details;

    buffer_print(text, "  ! %s\n", problem->message);
    write_indented_line_if_not_empty(details->command, text);
    write_indented_line_if_not_empty(details->effect, text);
    if (details->command == NULL || details->advice == NULL || !streq(details->advice, details->command)) {
        write_indented_line_if_not_empty(details->advice, text);
    }
}

/* Writes the receiver's open alerts in place of a list of problems. An alert may be one that `status` does
 * not list, or the leader may not have confirmed its end yet. */
static void write_open_alerts(const struct notice *notice, struct buffer *text)
{
    const struct table *table = notice->view->table;
    int slot = table_receiver_by_name(table, notice->receiver->name);
    bool has_any = false;

    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        if (slot != SLOT_NONE && alert->ended_ms == 0 && has_bit(alert->receivers, slot)) {
            buffer_print(text, "  ! not resolved yet: %s\n", alert->summary);
            has_any = true;
        }
    }
    if (!has_any) {
        buffer_append(text, "  No alert is open\n");
    }
}

void notice_write_problems(const struct notice *notice, struct buffer *text)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    const struct api_call call = API_INTERNAL_CALL(notice->view, &arena);
    const struct listed_finding *problem = nullptr;

    if (!knows_only_table(notice->view)) {
        problem = api_list_problems(&call, notice->receiver);
    }
    if (problem == nullptr) {
        write_open_alerts(notice, text);
    }
    bool has_vip_filter = notice->receiver->vips[0] != '\0' || notice->receiver->groups[0] != '\0' ||
                          notice->receiver->nodes[0] != '\0';
    if (notice->is_about_quorum && !has_vip_filter) {
        const struct summary summary = api_summarise_problems(&call, problem);

        if (summary.text != NULL) {
            buffer_print(text, "  %s\n", summary.text);
        }
    }
    for (; problem != NULL; problem = problem->next) {
        if (!problem->is_duplicate) {
            write_problem(problem, text);
        }
    }
}

void notice_write_cluster_state(struct notice *notice, struct buffer *text)
{
    buffer_print(text, "\nNow\n");
    if (notice->unheld == 0 && notice->moving == 0 && notice->held > 0) {
        if (notice->held == 1) {
            buffer_append(text, "  The VIP is held\n");
        } else {
            buffer_print(text, "  All %u VIPs are held\n", notice->held);
        }
    } else if (notice->held + notice->moving + notice->unheld > 0) {
        buffer_print(text, "  %u VIP%s held, %u moving, %u not held\n", notice->held, plural(notice->held),
                     notice->moving, notice->unheld);
    }
    write_vip_owners(notice, text);
    notice_write_problems(notice, text);
}

bool notice_has_open_page(const struct notice *notice)
{
    const struct table *table = notice->view->table;

    FOR_FIRST(alert, table->alerts.items, table->alerts.n) {
        if (alert->severity == SEVERITY_CRITICAL && alert->ended_ms == 0) {
            return true;
        }
    }
    return false;
}
