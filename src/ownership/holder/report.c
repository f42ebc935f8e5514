/* The report: what a node says of itself, its interfaces above all, until the table has it. */

#include "ownership/holder/holder_private.h"
#include "table/branch.h"

#include <string.h>

#include "table/bgp.h"
#include "table/vip/track.h"

const struct report *core_report(const struct core *core)
{
    return &core->agent.report;
}

bool core_has_unreported_errors(const struct core *core, int node)
{
    return node == core->slot ? core->agent.has_unreported_errors : core->hearing[node].last.has_unreported_errors;
}

void report_copy(struct report *to, const struct report *from)
{
    memmove(to, from, offsetof(struct report, links) + from->n_links * sizeof from->links[0]);
}

bool report_known(const struct table *table, int node, const struct report *r)
{
    const struct node *n = &table->nodes[node];
    bool news = memcmp(n->credential, r->credential, CREDENTIAL_SIZE) != 0;
    if (n->links_full != r->links_full) {
        return false;
    }
    if (n->yielded_ms != r->yielded_ms) {
        return false;
    }
    if (!kernel_errors_equal(&n->kernel_errors, &r->kernel_errors)) {
        return false;
    }
    if (!node_faults_equal(&n->faults, &r->faults)) {
        return false;
    }
    return !news && n->identity == r->identity && n->witness == r->witness && n->leaving == r->leaving &&
           (!r->leaving || n->leaving_run == r->run) && strncmp(n->version, r->version, VERSION_SIZE) == 0 &&
           n->reads_first == r->reads_first && n->reads_last == r->reads_last &&
           links_equal(n->links, n->n_links, r->links, r->n_links, true) && tracked_links_equal(n->tracked, n->n_tracked, r->tracked, r->n_tracked) &&
           neighbors_equal(n->neighbors, n->n_neighbors, r->neighbors, r->n_neighbors);
}

/* Whether the table has all that this node has to say; news is told at once, the rest again after a while. */
static bool refresh_report(struct core *core)
{
    struct report *r = &core->agent.report;
    (void)tenure_report_obstacles(core, r); /* `n_conflicts` has the result. */
    dry_run_add_results(core, r);
    if (r->n_conflicts > 0) {
        if (r->n_conflicts != core->agent.n_told ||
            memcmp(r->conflicts, core->agent.told_conflicts, sizeof r->conflicts) != 0) {
            core->agent.n_told = r->n_conflicts;
            memcpy(core->agent.told_conflicts, r->conflicts, sizeof r->conflicts);
            core->agent.report_at = 0;
        }
        return false;
    }
    core->agent.n_told = 0;
    return report_known(core->table, core->slot, r);
}

void report_send(struct core *core, time_ns now, struct actions *actions)
{
    if (!core->agent.has_report || core->slot == SLOT_NONE || !core->lead.leader) {
        return;
    }
    if (core->agent.awaits_fence) {
        return; /* It is not known yet which interfaces can carry VIPs. */
    }
    if (refresh_report(core)) {
        return;
    }
    if (now >= core->agent.report_at) {
        core->agent.report_at = now + 3 * core_interval(core);
        core_act(actions, ACT_REPORT, core->lead.leader);
    }
    core_deadline(actions, core->agent.report_at);
}

void report_cancel_delay(struct core *core)
{
    core->agent.report_at = 0;
}
