/* Election without waiting for dice: when a majority of the voters has not heard the leader for `suspect`, or the leader says
 * that it hears no majority, or that its disk does not answer (disk.c) and a majority's does, or it has started again, the live voter with the most
 * complete log (ties: the lowest id) starts an ordinary election at once, as if that leader had told it to.
 * Always safe, since it is an ordinary election; Raft's own randomized timers stay as the fall-back. */

#include "ownership/leader/leader_private.h"

/* Whether a's log is more complete than b's; equal logs: the lower id. */
static bool better(const struct heartbeat *a, const struct heartbeat *b)
{
    if (a->last_term != b->last_term) {
        return a->last_term > b->last_term;
    }
    if (a->last_index != b->last_index) {
        return a->last_index > b->last_index;
    }
    return a->from < b->from;
}

/* Raft's messages go over connections, which one direction alone does not keep alive; heartbeats still come. */
static bool is_deaf(const struct core *core, int leader, time_ns now, struct actions *actions)
{
    time_ns at = core_get_no_acks_deadline(core, leader);
    if (at == NEVER || !core_peer_misses_majority(core, leader) || core_silent(core, leader, now) || !core_hears_majority(core, now)) {
        return false;
    }
    core_deadline(actions, at > now ? at : NEVER);
    return now >= at;
}

void election_reached(struct core *core, const struct event *event)
{
    int node = table_node_by_id(core->table, event->reached.node);
    const struct hearing *h = node == SLOT_NONE ? NULL : &core->hearing[node];

    if (!h || !h->last.run || h->last.run == event->reached.run || core_silent(core, node, event->now)) {
        return;
    }
    restart_note_new_process(core, node, event->now);
    core->lead.restarted |= event->reached.node == core->lead.leader;
}

void election_step(struct core *core, time_ns now, struct actions *actions)
{
    int leader = table_node_by_id(core->table, core->lead.leader);
    if (core->lead.role == RAFT_ROLE_LEADER || leader == SLOT_NONE || leader == core->slot || !core->caught_up ||
        !in_set(core->table->voters, core->slot) || disk_late(core, core->slot, now)) {
        return;
    }
    bool late = disk_replaces(core, leader, now, actions) && disk_good(core, core->slot, leader, now);
    bool told = late || core->lead.restarted; /* everybody hears that: none is asked */
    if (!told) {
        told = is_deaf(core, leader, now, actions);
    }
    if (!told && !in_set(core->beat.missing, leader)) {
        return;
    }
    struct heartbeat self = {.from = core->self, .last_term = core->beat.last_term, .last_index = core->beat.last_index};
    int agree = 1;
    for (int i = 0; i < core->nodes_end; i++) {
        const struct hearing *h = &core->hearing[i];
        if (i == core->slot || !in_set(core->table->voters, i) || !h->heard || core_silent(core, i, now)) {
            continue;
        }
        if (late && !disk_good(core, i, leader, now)) {
            continue;
        }
        if (!late && disk_late(core, i, now)) {
            continue;
        }
        if (told && core_peer_misses_majority(core, i)) {
            continue;
        }
        if (!told && !in_set(h->last.missing, leader)) {
            continue;
        }
        agree++;
        if (better(&h->last, &self) && !(core->lead.restarted && i == leader)) { /* it votes, but asks for no votes yet */
            return; /* its turn; the timers are the fall-back */
        }
    }
    if (agree < majority_of(core->table->voters)) {
        return;
    }
    if (now < core->lead.elect_at) {
        core_deadline(actions, core->lead.elect_at);
        return;
    }
    core->lead.elect_at = now + core_suspect(core) / 2 + delay_get_reply_wait(core);
    core_act(actions, ACT_ELECT, core->lead.leader);
}
