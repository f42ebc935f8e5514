/* Watches a document, and rolls it back if it does harm. See undo.h.
 *
 * The table has the obligation, and this module only the timers, which a new leader starts anew. */

#include "daemon/control/undo.h"

#include <stdlib.h>

#include "api/dispatch/watched.h"
#include "daemon/timer.h"

#define POLL_INTERVAL_MS 250u
#define UNDO_HARM_MS 8000u        /* An ordinary failover mends a fault sooner. */
#define UNDO_NO_CLIENTS_MS 6000u  /* A busy service has had three clients in this time. */
#define UNDO_LIKELY_MS 3000u      /* A restart of a server is over by then. */
#define UNDO_PROOF_MS 10000u      /* Probes and the clients' own traffic show a fault within this time. */
#define UNDO_WATCH_MAX_MS 120000u /* This outlasts systemd's default limit for the start of a unit. */
#define ROLLBACK_RETRY_MS 1000u
#define UNDO_ROLLBACK_MAX_MS 60000u

/* What this leader has seen in one state of one record. */
struct observation
{
    uint64_t revision;
    enum undo_state state;
    uint64_t begun_ms;
    uint64_t harmless_since_ms; /* 0 unless everything is served */
    uint64_t harmed_since_ms;   /* 0 unless there has been harm since everything was last served */
    uint64_t rollback_ms;       /* the time of the last attempt */
};

struct undo
{
    const struct context *context;
    struct raft_node *raft;
    struct view_source *view;
    struct calls *calls;
    struct timer timer;
    struct observation seen;
    uint64_t rollback_token; /* that of the last attempt's call */
};

struct undo *undo_new(const struct context *context, struct raft_node *raft, struct view_source *view,
                      struct calls *calls)
{
    struct undo *undo = daemon_alloc(sizeof *undo);

    undo->context = context;
    undo->raft = raft;
    undo->view = view;
    undo->calls = calls;
    timer_init(&undo->timer, context, undo);
    return undo;
}

void undo_free(struct undo *undo)
{
    free(undo);
}

static void propose_state(const struct undo *undo, enum undo_state state, const char *subject,
                          const char *why)
{
    struct command command = {.type = COMMAND_UNDO,
                              .at_ms = daemon_wall_ms(),
                              .undo = {.revision = undo->seen.revision, .state = state}};

    TEXT_COPY(command.undo.subject, subject);
    TEXT_COPY(command.undo.why, why);
    (void)raft_node_propose(undo->raft, &command); /* The next poll repeats it, and a duplicate is stale. */
}

static uint64_t get_grace_ms(enum harm_level level)
{
    if (level == HARM_NO_CLIENTS) {
        return UNDO_NO_CLIENTS_MS;
    }
    return level >= HARM_LIKELY ? UNDO_LIKELY_MS : UNDO_HARM_MS;
}

static void watch(struct undo *undo, uint64_t now_ms)
{
    CALL_ARENA(arena);
    const struct api_view view = view_make(undo->view, false);
    const struct api_call call = API_INTERNAL_CALL(&view, &arena);
    const struct harm harm = api_find_harm(&call, &view.table->last_apply.watched, undo->seen.revision);
    struct observation *seen = &undo->seen;

    if (harm.level == HARM_NONE) {
        seen->harmed_since_ms = 0;
        if (seen->harmless_since_ms == 0) {
            seen->harmless_since_ms = now_ms;
        }
        if (now_ms >= seen->harmless_since_ms + UNDO_PROOF_MS) {
            propose_state(undo, UNDO_NONE, "", "");
        }
        return;
    }
    seen->harmless_since_ms = 0;
    if (harm.level >= HARM_SUSPECTED && seen->harmed_since_ms == 0) {
        seen->harmed_since_ms = now_ms;
    }
    bool has_lasted =
        harm.level >= HARM_SUSPECTED && now_ms >= seen->harmed_since_ms + get_grace_ms(harm.level);
    if (has_lasted || now_ms >= seen->begun_ms + UNDO_WATCH_MAX_MS) {
        propose_state(undo, UNDO_DECIDED, harm.subject, harm.why);
    }
}

/* Makes the request that a user would make. Its `if_rev` protects any later change. */
static void request_rollback(struct undo *undo)
{
    const struct last_apply *last = &undo->context->table->last_apply;
    CALL_ARENA(arena);
    const struct control_request request = {
        .id = daemon_random() << CONTROL_SERIAL_BITS | 1,
        .op = "rollback",
        .args = value_row(&arena, "revision %ju, if_rev %ju", last->previous, last->revision),
        .force = true};
    AUTO_FREE char *frame = NULL;
    size_t len;

    if (value_failed(&arena) || control_request_encode(&request, (void **)&frame, &len) != 0) {
        return;
    }
    struct call *call =
        call_new(undo->calls, true, false, frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE);
    if (call == NULL) {
        return;
    }
    call->uid = CALL_CLUSTER;
    call_enlist(call);
    undo->rollback_token = call->token;
    calls_wake(undo->calls);
}

/* A rollback may have to wait, for example until a deleted VIP has been released. */
static void roll_back(struct undo *undo, uint64_t now_ms)
{
    if (call_find(undo->calls, undo->rollback_token) != NULL ||
        now_ms < undo->seen.rollback_ms + ROLLBACK_RETRY_MS) {
        return;
    }
    if (now_ms >= undo->seen.begun_ms + UNDO_ROLLBACK_MAX_MS) {
        char previous[NAME_SIZE];

        TEXT_PRINT(previous, "%ju", undo->context->table->last_apply.previous);
        propose_state(undo, UNDO_FAILED, previous, "");
        return;
    }
    undo->seen.rollback_ms = now_ms;
    request_rollback(undo);
}

static void on_timer(void *ud)
{
    struct undo *undo = ud;
    const struct context *context = undo->context;
    const struct last_apply *last = &context->table->last_apply;
    uint64_t now_ms = daemon_now_ms();

    undo_poll(undo);
    if (!last_apply_is_open(context->table) || !core_is_leader(context->core) ||
        !core_speaks(context->core, daemon_now()) || context_is_stopping(context)) {
        undo->seen = (struct observation){0};
        return;
    }
    if (undo->seen.revision != last->revision || undo->seen.state != last->state) {
        undo->seen =
            (struct observation){.revision = last->revision, .state = last->state, .begun_ms = now_ms};
    }
    if (last->state == UNDO_WATCHING) {
        watch(undo, now_ms);
    } else {
        roll_back(undo, now_ms);
    }
}

void undo_poll(struct undo *undo)
{
    if (last_apply_is_open(undo->context->table) && !timer_is_active(&undo->timer)) {
        timer_start(&undo->timer, on_timer, POLL_INTERVAL_MS);
    }
}
