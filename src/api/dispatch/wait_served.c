/* The part of `--wait` that concerns the clients. See wait_served.h. */

#include "api/dispatch/wait_served.h"

#include "api/dispatch/watched.h"

/* After an undo, the command waits this long for the clients to be served again. */
#define RECOVERY_WAIT_MS 15000

static const char *advise_rollback(const struct api_call *call, uint64_t revision, uint64_t previous)
{
    if (previous == 0) {
        return NULL;
    }
    if (revision == call->table->revision) {
        return api_format(call, "vipctl rollback %ju undoes the change", previous);
    }
    return api_format(call,
                      "the configuration has been changed again, so the cluster undoes nothing; vipctl "
                      "rollback %ju undoes both changes",
                      previous);
}

static struct served_wait report_finished_undo(const struct api_call *call, const struct last_apply *last)
{
    const struct harm harm = api_find_harm(call, &last->watched, last->revision);
    int64_t age_ms = call->view->wall_ms - call->table->revised_ms;
    struct served_wait wait = {
        .cause = WAIT_CAUSE_UNDONE,
        .has_failed = harm.level == HARM_NONE || age_ms < -RECOVERY_WAIT_MS || age_ms > RECOVERY_WAIT_MS,
        .why = last->why[0] != '\0' ? last->why : "somebody has rolled it back",
        .hint = api_format(call, "the configuration of revision %ju is back", last->previous),
    };

    if (harm.level != HARM_NONE) {
        wait.hint = api_format(call, "%s, but %s", wait.hint, harm.why);
    } else {
        wait.hint = api_format(call, "%s; to keep such a change, use --force and no --undo", wait.hint);
    }
    return wait;
}

/* Only `--undo` awaits the end of the watch. Another client goes on as soon as its change is seen to work. */
static struct served_wait report_open_undo(const struct api_call *call, const struct last_apply *last,
                                           bool awaits_verdict)
{
    const struct harm harm = api_find_harm(call, &last->watched, last->revision);

    if (!awaits_verdict && last->state == UNDO_WATCHING && harm.level == HARM_NONE) {
        return (struct served_wait){.cause = WAIT_CAUSE_NONE};
    }
    return (struct served_wait){
        .cause = WAIT_CAUSE_WATCHING,
        .why = harm.level != HARM_NONE ? harm.why : "the cluster is still watching the change",
        .hint = "the cluster still undoes the change if it does harm; vipctl history shows that",
    };
}

struct served_wait api_judge_served_wait(const struct api_call *call, const struct value *args)
{
    const struct last_apply *last = &call->table->last_apply;
    uint64_t index = value_get_uint(args, "index", 0);
    uint64_t undoable = value_get_uint(args, "undo", value_get_bool(args, "guarded", false) ? index : 0);
    struct watched watched;

    if (call->view->local || call->table->applied < index) {
        return (struct served_wait){.cause = WAIT_CAUSE_NONE}; /* The other part of the wait reports this. */
    }
    if (undoable != 0 && undoable == last->revision) {
        if (last->state == UNDO_DONE) {
            return report_finished_undo(call, last);
        }
        if (last_apply_is_open(call->table)) {
            return report_open_undo(call, last, value_get(args, "undo") != NULL);
        }
        if (last->state == UNDO_FAILED) {
            return (struct served_wait){
                WAIT_CAUSE_NOT_SERVED, true, last->why,
                api_format(call, "the undo has failed; vipctl rollback %ju shows why", last->previous)};
        }
    }
    if (value_get(args, "watched") == NULL) {
        return (struct served_wait){.cause = WAIT_CAUSE_NONE};
    }
    api_decode_watched(value_get(args, "watched"), &watched);
    const struct harm harm = api_find_harm(call, &watched, index);
    if (harm.level == HARM_NONE) {
        return (struct served_wait){.cause = WAIT_CAUSE_NONE};
    }
    return (struct served_wait){WAIT_CAUSE_NOT_SERVED, harm.level == HARM_CERTAIN, harm.why,
                                advise_rollback(call, index, value_get_uint(args, "previous", 0))};
}
