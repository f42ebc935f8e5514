#include "ownership/core_private.h"

struct action *core_act(struct actions *actions, enum action_type type, uint64_t to)
{
    if (actions->n == ACTIONS_MAX) {
        __builtin_trap(); /* a step's actions are bounded by construction */
    }
    struct action *action = &actions->list[actions->n++];
    action->type = type;
    action->to = to;
    return action;
}

void core_log(struct actions *actions, enum log_id id, int node, int vip, uint64_t value)
{
    if (actions->n_logs == LOGS_MAX) {
        return; /* words give way to deeds */
    }
    actions->n_logs++;
    struct action *action = core_act(actions, ACT_LOG, 0);
    action->log.id = id;
    action->log.node = node;
    action->log.other = SLOT_NONE;
    action->log.vip = vip;
    action->log.value = value;
}

void core_deadline(struct actions *actions, time_ns at)
{
    if (at < actions->deadline) {
        actions->deadline = at;
    }
}
