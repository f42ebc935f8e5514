/* Passes another node's heartbeat to each part of the core that has a use for it. */

#include "ownership/beat/beat_private.h"
#include "ownership/holder/stateless/stateless_reports.h"
#include "ownership/holder/stateless/stateless_watch.h"
#include "ownership/holder/roll_call.h"
#include "ownership/holder/second_holders.h"
#include "ownership/lease/epoch.h"
#include "ownership/pair/pair.h"

void beat_receive(struct core *core, const struct heartbeat *heartbeat, time_ns now, struct actions *actions)
{
    int node = table_node_by_id(core->table, heartbeat->from);
    if (node == SLOT_NONE || node == core->slot || !heartbeat->run) {
        return;
    }
    second_holders_record_heartbeat(core, node, heartbeat, now);
    bool is_split_brain = pair_handle_split_brain(core, heartbeat, now, actions);
    if (!epoch_accept_datagram(core, heartbeat->epoch, now)) {
        voter_answer_other_epoch(core, heartbeat, actions);
        return;
    }
    roll_call_record_heartbeat(core, node, heartbeat, is_split_brain);
    if (is_split_brain) {
        return;
    }
    const struct hearing *h = &core->hearing[node];
    if (RULE(V1_SEQ) && h->heard && heartbeat->run == h->last.run && heartbeat->seq <= h->last.seq) {
        return; /* V1: only a newer seq of the run counts */
    }
    link_watch_record_heartbeat(core, node, heartbeat);
    link_reports_record_heartbeat(core, node, heartbeat);
    voter_record_heartbeat(core, node, heartbeat, now);
    reach_record_heartbeat(core, node, heartbeat, now);
    voter_answer_heartbeat(core, node, heartbeat, now, actions);
}
