/* What each node alone can know of itself, at the leader: it tells people of any node (api/own.c, docs/design/problems.md). */

#include <stdlib.h>
#include <string.h>

#include "daemon/call.h"

#define LOOK_MS 1000u
#define AGAIN_MS 30000u /* from report to report while nothing changes: one may have been lost with a connection */
#define REPORT_BYTES ((size_t)256 << 10) /* of the values of one */
#define SENT_BYTES ((size_t)32 << 10)

struct reports
{
    struct daemon *d;
    uv_timer_t timer;
    uint64_t leader, told_ms;
    void *told; /* the last one, encoded */
    size_t told_len;
    struct
    {
        uint64_t id; /* whose; 0 = nobody's */
        struct value_arena arena;
        const struct value *args;
    } of[NODES_MAX];
};

void reports_tell(struct daemon *d)
{
    struct reports *r = d->requests->reports;
    uint64_t leader = core_leader(d->core), now = daemon_now_ms();
    struct value_arena arena;
    void *bytes = NULL;
    size_t len = 0;
    if (!leader || leader == d->self || !d->table->cluster_id || !peers_is_connected(d->peers, leader)) {
        r->leader = 0;
        return;
    }
    value_arena_init(&arena, REPORT_BYTES);
    struct api_view view = requests_own_view(d, false);
    struct value *report = api_own_report(&view, &arena);
    if (!value_failed(&arena) && !value_encode(report, 0, SENT_BYTES, &bytes, &len)) {
        bool same = r->leader == leader && now < r->told_ms + AGAIN_MS && len == r->told_len && !memcmp(bytes, r->told, len);
        struct control_request request = {.op = "node.report", .args = report};
        if (same || !requests_tell(d, leader, &request)) {
            free(bytes);
        } else {
            free(r->told);
            r->told = bytes;
            r->told_len = len;
            r->told_ms = now;
            r->leader = leader;
        }
    }
    value_arena_close(&arena);
}

static void on_look(uv_timer_t *timer)
{
    const struct reports *r = timer->data;
    storage_look(r->d);
    reports_tell(r->d);
    if (core_leader(r->d->core) == r->d->self) { /* it tells nobody, and so has not looked */
        hooks_look(r->d);
    }
}

void reports_take(struct daemon *d, const struct call *call)
{
    struct reports *r = d->requests->reports;
    int node = table_node_by_id(d->table, call->from);
    struct control_request request;
    const char *why;
    if (node == SLOT_NONE || call->len > SENT_BYTES + 256) {
        return;
    }
    value_arena_close(&r->of[node].arena);
    value_arena_init(&r->of[node].arena, REPORT_BYTES);
    r->of[node].id = control_request_decode(&r->of[node].arena, call->bytes, call->len, &request, &why) ? 0 : call->from;
    r->of[node].args = r->of[node].id ? request.args : NULL;
}

/* Of a node that is not heard the last word is old. */
static const struct value *report_of(const void *ud, int node)
{
    const struct reports *r = ud;
    const struct daemon *d = r->d;
    enum node_state state = core_node_state(d->core, node, daemon_now());
    bool gone = state == NODE_STATE_DOWN || state == NODE_STATE_FENCED;
    return !gone && r->of[node].id == d->table->nodes[node].id ? r->of[node].args : NULL;
}

void reports_open(struct daemon *d)
{
    struct reports *r = d->requests->reports = parts_memory(d, sizeof *r);
    r->d = d;
    d->requests->report_of = report_of;
    timer_open(d, &r->timer, r);
    uv_timer_start(&r->timer, on_look, LOOK_MS, LOOK_MS);
}

void reports_close(struct reports *reports)
{
    for (int i = 0; i < NODES_MAX; i++) {
        value_arena_close(&reports->of[i].arena);
        reports->of[i].args = NULL;
    }
    free(reports->told);
}
