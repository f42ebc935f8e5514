/*
 * Builds the list of actions, such as sending a message or proposing a command, that the ownership state
 * machine (core.h) returns to its caller for one event.
 */

#include "ownership/actions.h"

/* Appends an action for the node with the id `to`, or for no node if `to` is 0. Returns the action, whose
 * other members the caller fills in. */
struct action *core_act(struct actions *actions, enum action_type type, uint64_t to)
{
    if (actions->n == ACTIONS_MAX) {
        /* This cannot happen, because every producer of actions limits their number for one step. */
        __builtin_trap();
    }
    struct action *action = &actions->list[actions->n++];
    action->type = type;
    action->to = to;
    return action;
}

/*
 * Appends a log message to the actions for the current event. `node` and `vip` are indexes in the node table
 * and the VIP table, or SLOT_NONE.
 */
void core_log(struct actions *actions, enum log_id id, int node, int vip, uint64_t value)
{
    if (actions->n_logs == LOGS_MAX) {
        return; /* Further messages are dropped, so that the other actions always fit. */
    }
    actions->n_logs++;
    struct action *action = core_act(actions, ACT_LOG, 0);
    action->log.id = id;
    action->log.node = node;
    action->log.other = SLOT_NONE;
    action->log.vip = vip;
    action->log.value = value;
}

/* Requests the next EV_TIMER no later than `at`. */
void core_deadline(struct actions *actions, time_ns at)
{
    core_deadline_with_slack(actions, at, 0);
}

/* Requests the next EV_TIMER at `at`, but lets the caller wait `slack` longer for another event. */
void core_deadline_with_slack(struct actions *actions, time_ns at, time_ns slack)
{
    actions->deadline = MIN(actions->deadline, at);
    actions->latest = MIN(actions->latest, at + slack);
}
