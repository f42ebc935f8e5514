/* Describes the present state of the cluster in a notification. */

#include "api/notify/notice_parts.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/status/doctor.h"
#include "api/status/summary.h"
#include "base/buffer.h"
#include "wire/value.h"

#define LISTED_OWNERS_MAX 20 /* If more VIPs than this are held, a notification omits their owners. */

void notice_count_vips_by_state(struct notice *notice)
{
    const struct api_view *view = notice->view;
    uint32_t counts[VIP_STATES_N] = {0};

    for (int slot = 0; slot < view->table->vips_end; slot++) {
        if (!notice_filter_matches_vip(view->table, notice->receiver, slot)) {
            continue;
        }
        counts[notice_get_vip_state(view, slot)]++;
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
    char why[API_EXPLANATION_SIZE];

    if (notice->held == 0 || notice->held > LISTED_OWNERS_MAX) {
        return;
    }
    for (int slot = 0; slot < table->vips_end; slot++) {
        const struct vip *vip = &table->vips[slot];

        if (notice_filter_matches_vip(table, notice->receiver, slot) &&
            api_get_vip_state(notice->view, slot, why) == VIP_HELD) {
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

void notice_write_problems(const struct notice *notice, struct buffer *text)
{
    struct value_arena arena;
    const struct api_call call = API_INTERNAL_CALL(notice->view, &arena);

    value_arena_init(&arena, CONTROL_REQUEST_ARENA_MAX);
    const struct listed_finding *problem = api_list_problems(&call, notice->receiver);
    if (problem == NULL) {
        buffer_append(text, "  No problems\n");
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
    value_arena_close(&arena);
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
