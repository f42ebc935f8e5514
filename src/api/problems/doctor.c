/* The one list of problems: what is not as it should be, as the cluster knows it. `status`, `doctor`, the web page and notifications tell it.
 *
 * A problem is a sentence that begins with what it is about, with the time since when it is so, then what follows from it, and a line to type.
 * Causes come before what they cause. The leader makes the list: it hears all nodes, and each has reported what it alone can know (own.c). */

#include "api/problems/doctor.h"

#include <string.h>

#include "api/cluster/metrics.h"
#include "api/cluster/survey.h"
#include "api/cluster/timing.h"
#include "api/cluster/version.h"
#include "api/events/event.h"
#include "api/events/notices.h"
#include "api/events/receiver.h"
#include "api/problems/finding.h"
#include "api/problems/kernel_errors.h"
#include "api/problems/own.h"
#include "api/problems/reached.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/request/rows.h"
#include "api/service/service_status.h"
#include "api/vip/bgp.h"
#include "api/vip/provider.h"
#include "api/vip/check.h"
#include "api/vip/group.h"
#include "base/buffer.h"
#include "ownership/core.h"
#include "ownership/standing.h"
#include "table/history.h"
#include "table/role.h"
#include "wire/value.h"

#define FOREIGN_MAX 20       /* conflicts that are told one by one */
#define NAMED 5              /* VIPs and nodes of one problem */
#define RESTLESS 6           /* moves of a VIP that nobody asked for ... */
#define RESTLESS_MS 600000   /* ... in this time, after which they are told */

/* ------------------------------------------------------------------------------------------------------------ nodes */

static void find_node(const struct api_call *call, int slot)
{
    const struct node *node = &call->table->nodes[slot];
    enum node_state state = api_get_node_state(call->view, slot);
    const char *name = node->name;
    struct node_diagnosis trouble;

    api_diagnose_node(call, slot, &trouble);
    const char *since = api_format_since_time(call, trouble.since_ms);
    if (state == NODE_STATE_FENCED || state == NODE_STATE_DOWN) {
        api_add_finding(call, api_format(call, api_format_peer_rejection(call, slot)[0] != '\0' ? "node %s is %s%s: %s" : "node %s is %s%s (%s)", name,
                                         api_node_state_to_string(state), since, trouble.why),
                        &(struct finding){
                            .check = "node",
                            .node = name,
                            .since_ms = trouble.since_ms,
                            .command = node->leaving ? "systemctl start vipd, there" : "journalctl -u vipd, there",
                        });
    } else if (node->draining && !maintenance_has(&call->table->maintenance, slot)) {
        api_add_finding(call, api_format(call, "node %s is drained%s%s%s", name, since, node->drained_by[0] != '\0' ? " by " : "", node->drained_by),
                        &(struct finding){
                            .check = "drain",
                            .node = name,
                            .since_ms = trouble.since_ms,
                            .command = api_format(call, "vipctl undrain %s", name),
                        });
    } else if (api_node_lacks_lease(call->view, slot)) {
        api_add_finding(call, api_format(call, "node %s is heard, but hears no majority itself: it holds nothing", name),
                        &(struct finding){
                            .check = "node",
                            .node = name,
                            .command = "vipctl doctor, there",
                        });
    } else if (api_node_has_all_links_down(node)) {
        api_add_finding(call, api_format(call, "node %s can hold no VIP: none of its interfaces for them is up", name),
                        &(struct finding){
                            .check = "links",
                            .node = name,
                            .command = api_format(call, "vipctl node show %s", name),
                        });
    }
}

/* Returns whether the node runs, and no problem about its connection to the whole cluster has been listed. */
static bool is_in_contact(const struct api_call *call, int slot)
{
    return standing_get_impairments(call->core, slot, call->now).as_voter != IMPAIRMENT_ABSENT &&
           api_get_node_state(call->view, slot) != NODE_STATE_FENCED && !api_node_lacks_lease(call->view, slot);
}

/* Voters that a running node cannot reach, though they run, too. That may cost nothing until another node fails. */
static void find_broken_paths(const struct api_call *call, int slot)
{
    uint64_t voters = 0;

    if (!core_is_leader(call->core) || !is_in_contact(call, slot)) {
        return;
    }
    FOR_BITS(voter, call->table->voters) {
        bool is_listed = has_bit(call->table->voters, slot) && voter < slot;
        if (!is_listed && is_in_contact(call, voter) && !standing_can_communicate(call->core, slot, voter)) {
            voters |= 1ull << voter;
        }
    }
    if (voters == 0) {
        return;
    }
    const char *name = call->table->nodes[slot].name;
    api_add_finding(call, api_format(call, "node %s cannot exchange messages with %s", name, api_join_node_names(call, voters, NAMED)),
                    &(struct finding){
                        .check = "path",
                        .node = name,
                        .advice = "UDP and TCP must pass between these nodes, to the port of `listen:` and in both directions",
                    });
}

/* Disks that hang (docs/design/raft.md), and clocks that somebody slews, each by its own node's word. */
static void find_slow(const struct api_call *call, int slot)
{
    const char *name = call->table->nodes[slot].name;
    uint32_t late_ms = core_disk_late_ms(call->core, slot, call->now);
    struct core_disk disk = core_get_disk(call->core, slot, call->now);
    struct core_slew clock;

    if (late_ms > 0) {
        api_add_finding(call, api_format(call, "node %s: its disk has not answered for %.1f s", name, late_ms / 1000.0),
                        &(struct finding){
                            .check = "disk",
                            .node = name,
                            .effect = "it cannot lead, and is given no VIP",
                            .command = "dmesg, there",
                        });
    }
    if (disk.error != 0) {
        api_add_finding(call, api_format(call, "node %s cannot write to its disk: %s", name, strerror(disk.error)),
                        &(struct finding){
                            .check = "disk",
                            .node = name,
                            .effect = "the next change or failover will end its daemon",
                            .command = "dmesg, there",
                        });
    } else if (late_ms == 0 && disk.sync_ms >= API_SLOW_SYNC_MS) {
        api_add_ok_finding(call, "disk", "node %s: its disk is slow, with %u ms for a sync", name, disk.sync_ms);
    }
    core_node_slew(call->core, slot, call->now, &clock);
    uint32_t ppm = MAX(clock.slow_ppm, clock.fast_ppm);
    if (ppm > 0) {
        const char *effect = "its promises last longer";
        if (clock.unfit) {
            effect = "it holds nothing while that lasts";
        } else if (clock.slow_ppm > 0) {
            effect = "its lease is shortened";
        }
        api_add_finding(call, api_format(call, "node %s: its clock is slewed by %.1f%%: %s", name, ppm / 10000.0, effect),
                        &(struct finding){
                            .check = "clock",
                            .node = name,
                            .command = "chronyc tracking, there",
                            .advice = "it passes when the time is set (chronyc tracking, timedatectl timesync-status); a lower maxslewrate of chrony shortens "
                           "leases less",
                        });
    }
}

/* What each node has reported of itself. Of the one that was asked (`asked`) all is told, as it said it. */
static void find_reported(const struct api_call *call, int asked)
{
    FOR_NODES(slot, call->table) {
        const char *name = call->table->nodes[slot].name;

        FOR_ITEMS(row, value_get(api_get_node_self_diagnostics(call, slot), "rows")) {
            const char *check = value_get_string(row, "check", ""), *text = value_get_string(row, "text", "");
            bool ok = value_get_bool(row, "ok", false);

            /* The leader knows better how another node stands with the rest. */
            if (slot == asked || (!ok && !streq(check, "quorum") && !streq(check, "node"))) {
                api_add_finding(call, slot == asked ? text : api_format(call, "node %s: %s", name, text),
                                &(struct finding){
                                    .check = check,
                                    .ok = ok,
                                    .node = name,
                                    .vip = value_get_string(row, "vip", NULL),
                                    .since_ms = value_get_int(row, "since_ms", 0),
                                    .effect = value_get_string(row, "effect", NULL),
                                    .command = value_get_string(row, "command", NULL),
                                    .advice = value_get_string(row, "advice", NULL),
                                });
            }
        }
    }
}

/* ------------------------------------------------------------------------------------------------------- the cluster */

/* Returns the voters that an election has to wait for, because they are writing to a slow disk. */
static uint64_t slow_voters(const struct api_call *call)
{
    uint64_t nodes = 0;

    FOR_BITS(slot, call->table->voters) {
        if (core_disk_late_ms(call->core, slot, call->now) > 0) {
            nodes |= 1ull << slot;
        }
    }
    return nodes;
}

static void find_leader(const struct api_call *call)
{
    uint64_t unreached = core_leader_of_others(call->core, call->now);

    if (unreached != 0) {
        api_add_problem(call, "leader", "check TCP between the two: heartbeats come by UDP, and changes do not", "%s does not reach the leader, %s",
                        call->daemon->node, api_get_node_name(call->table, table_node_by_id(call->table, unreached)));
    } else if (core_leader(call->core) == 0 && core_has_quorum(call->core, call->now) && slow_voters(call) != 0) {
        api_add_problem(call, "leader", api_format(call, "the election waits for the disk of %s", api_join_node_names(call, slow_voters(call), NAMED)),
                        "there is no leader: nothing can be changed or moved now");
    } else if (core_leader(call->core) == 0) {
        api_add_problem(call, "leader", "a majority of the voters must reach each other", "there is no leader: nothing can be changed or moved now");
    }
    if (!core_caught_up(call->core)) {
        api_add_problem(call, "up-to-date", "wait; when it lasts, check the network between it and the leader", "%s still catches up with the log",
                        call->daemon->node);
    }
}

static const char *describe_conflict(const struct api_call *call, int slot, enum conflict_kind kind)
{
    if (core_vip_shares_mac(call->core, slot)) {
        return "uses its virtual MAC address: --vmac gives it another number";
    }
    switch (kind) {
    case CONFLICT_TAKEN:
        if (call->table->vips[slot].first_probe != FIRST_PROBE_UNGUARDED) {
            return "had it first: it is not taken without vip set --when-free";
        }
        return "has it: it is not taken";
    case CONFLICT_DEFENDED:
        return "announces it: it is defended";
    case CONFLICT_YIELDED:
    case CONFLICT_NONE:
    case CONFLICT_REFUSED:
    case CONFLICT_REFUSED_LONG:
    case CONFLICT_ATTACHING:
    case CONFLICT_RETURNED:
    case CONFLICT_UNCONFIRMED:
    case CONFLICT_REPAIRED:
        break;
    }
    return "announces it: it was given up";
}

static void find_foreign(const struct api_call *call)
{
    uint32_t n = 0;
    char mac[MAC_TEXT_SIZE];

    FOR_VIPS(slot, vip, call->table) {
        enum conflict_kind kind = core_vip_conflict(call->core, slot, mac);

        if (kind == CONFLICT_NONE) {
            continue;
        }
        n++;
        if (n <= FOREIGN_MAX) {
            api_add_finding(call, api_format(call, "VIP %s: another host, %s, %s%s", vip->name, mac, describe_conflict(call, slot, kind),
                                             api_format_since_time(call, vip->conflict.at_ms)),
                            &(struct finding){
                                .check = "foreign",
                                .vip = vip->name,
                                .since_ms = vip->conflict.at_ms,
                                .command = api_format(call, "vipctl explain vip %s", vip->name),
                            });
        }
    }
    if (n > FOREIGN_MAX) {
        api_add_problem(call, "foreign", "vipctl vip list -o wide", "other hosts have or announce %u more VIP%s", n - FOREIGN_MAX, plural(n - FOREIGN_MAX));
    }
}

/* When the check began to fail on the last of the nodes; 0: the history does not have it any more. */
static int64_t fails_since(const struct table *table, const char *check, uint64_t nodes)
{
    FOR_ENTRIES_BEFORE(entry, table, table->n_history, API_HISTORY_SEARCH_ENTRIES_MAX) {
        if (entry->kind == HISTORY_CHECK_FAILS && entry->to >= 0 && has_bit(nodes, entry->to) && streq(entry->subject, check)) {
            return entry->at_ms;
        }
    }
    return 0;
}

/* Nodes that can hold VIPs, as far as the check has a say. */
static uint64_t holders(const struct table *table)
{
    uint64_t nodes = 0;

    FOR_NODES(slot, table) {
        nodes |= (uint64_t)(!table->nodes[slot].witness && table->nodes[slot].status == NODE_ADMITTED) << slot;
    }
    return nodes;
}

/* What becomes of the VIPs that require a check which fails somewhere. */
static const char *effect_of_check(const struct api_call *call, int check, uint64_t failing)
{
    const struct table *table = call->table;
    const char *first = NULL;
    uint32_t n = 0;

    if (table->checks[check].spec.weight > 0) {
        return "VIPs that prefer another node for that go there, others stay";
    }
    FOR_VIPS(slot, vip, table) {
        if (!vip->settings.enabled || !has_bit(table_checks_of(table, vip), check)) {
            continue;
        }
        if (vip->owner != SLOT_NONE && has_bit(failing, vip->owner)) {
            return api_format(call, "VIP %s stays on its owner %s: no other node can have it", vip->name, table->nodes[vip->owner].name);
        }
        if (n == 0) {
            first = vip->name;
        }
        n++;
    }
    if (n == 0) {
        return NULL;
    }
    if (n == 1) {
        return api_format(call, "%s may not go there", first);
    }
    return api_format(call, "%s and %u more VIP%s may not go there", first, n - 1, plural(n - 1));
}

static void find_role(const struct api_call *call, int slot)
{
    const struct check *check = &call->table->checks[slot];
    const char *name = check->spec.name;
    const char *nodes = api_join_node_names(call, role_find_holders(call->table, check), NAMED);
    struct finding problem = {.check = "checks", .command = api_format(call, "vipctl check show %s", name)};
    enum alarm alarm;

    if (!role_find_alarm(call->table, check, &alarm)) {
        return;
    }
    switch (alarm) {
    case ALARM_OFF:
        api_add_ok_finding(call, "checks", "check %s: node %s has the role, and no other node", name, nodes);
        break;
    case ALARM_NONE_PASSES:
        problem.effect = effect_of_check(call, slot, check->failing);
        api_add_finding(call, api_format(call, "check %s: no node has the role", name), &problem);
        break;
    case ALARM_SEVERAL_PASS:
        problem.effect = "this is critical if it lasts: each of them may accept changes that the others do not get";
        api_add_finding(call, api_format(call, "check %s: %s have the role that only one node should have", name, nodes), &problem);
        break;
    }
}

static void find_checks(const struct api_call *call)
{
    const struct table *table = call->table;
    uint64_t nodes = holders(table);

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        const char *name = table->checks[slot].spec.name;
        uint64_t failing = table->checks[slot].failing & nodes;

        if (table->checks[slot].spec.role) {
            find_role(call, slot);
            continue;
        }
        if (name[0] == '\0' || failing == 0) {
            continue;
        }
        int first = __builtin_ctzll(failing);
        const char *said = value_get_string(value_get(api_get_node_self_diagnostics(call, first), "checks"), name, "");
        int64_t since_ms = fails_since(table, name, failing);
        bool alone = failing == 1ull << first, all = !alone && (table->checks[slot].passing & nodes) == 0;

        api_add_finding(call, api_format(call, "check %s fails on %s%s%s%s", name, all ? "every node" : api_join_node_names(call, failing, NAMED), api_format_since_time(call, since_ms),
                                         said[0] != '\0' ? ": " : "", said),
                        &(struct finding){
                            .check = "checks",
                            .node = alone ? table->nodes[first].name : NULL,
                            .since_ms = since_ms,
                            .effect = effect_of_check(call, slot, failing),
                            .command = api_format(call, "vipctl check show %s", name),
                        });
    }
}

/* VIPs that nobody holds: the first few by name, and why the first is so. */
static void find_unheld(const struct api_call *call)
{
    const struct receiver *receiver = call->findings->receiver;
    const char *names = "";
    uint32_t n = 0;
    int first = 0;
    char why[192];

    FOR_VIPS(slot, vip, call->table) {
        if (api_get_vip_state(call->view, slot, why) == VIP_UNHELD && (receiver == NULL || notice_filter_matches_vip(call->table, receiver, slot))) {
            if (n < NAMED) {
                names = api_format(call, "%s%s%s", names, n > 0 ? ", " : "", vip->name);
            }
            if (n == 0) {
                first = slot;
            }
            n++;
        }
    }
    if (n == 0) {
        return;
    }
    const char *name = call->table->vips[first].name;
    int64_t since_ms = api_get_vip_state_start_ms(call, first, api_get_vip_state(call->view, first, why));
    char *advice = strstr(why, " (vipctl explain");

    if (advice != NULL) {
        *advice = '\0';
    }
    const char *text;
    const char *effect = NULL;
    if (n == 1) {
        text = api_format(call, "VIP %s is held by nobody%s: %s", name, api_format_since_time(call, since_ms), why);
    } else {
        text = api_format(call, "%u VIPs are held by nobody%s: %s%s", n, api_format_since_time(call, since_ms), names, n > NAMED ? ", ..." : "");
        effect = api_format(call, "%s: %s", name, why);
    }
    api_add_finding(call, text,
                    &(struct finding){
                        .check = "held",
                        .vip = name,
                        .since_ms = since_ms,
                        .effect = effect,
                        .command = api_format(call, "vipctl explain vip %s", name),
                    });
}

/* Whether it was nobody's wish. */
static bool is_unasked(enum reason reason)
{
    return reason == REASON_CRASH || reason == REASON_HEALTH || reason == REASON_PREFER || reason == REASON_REBALANCE;
}

/* VIPs that go from node to node again and again, as with a link that comes and goes: each move may cost connections. */
static void find_restless(const struct api_call *call)
{
    const struct table *table = call->table;
    uint16_t moves[VIPS_MAX] = { 0 };
    int most = 0;
    uint32_t n = 0;

    FOR_ENTRIES_BEFORE(entry, table, table->n_history, API_HISTORY_SEARCH_ENTRIES_MAX) {
        int slot = entry->kind == HISTORY_MOVE && is_unasked(entry->reason) ? table_vip_by_name(table, entry->subject) : SLOT_NONE;

        if (entry->at_ms < call->view->wall_ms - RESTLESS_MS) {
            break;
        }
        if (slot != SLOT_NONE) {
            moves[slot]++;
            if (moves[slot] == RESTLESS) {
                n++;
            }
            most = moves[slot] > moves[most] ? slot : most;
        }
    }
    if (n > 0) {
        api_add_finding(call, api_format(call, "VIP %s has moved %u times in the last 10 minutes%s", table->vips[most].name, moves[most],
                                         n == 1 ? "" : api_format(call, ", and %u more likewise", n - 1)),
                        &(struct finding){
                            .check = "moves",
                            .command = api_format(call, "vipctl history --vip %s", table->vips[most].name),
                        });
    }
}

static void find_others(const struct api_call *call)
{
    const struct maintenance *m = &call->table->maintenance;
    const char *mixed = api_describe_mixed_versions(call);

    if (maintenance_is_open(m) && m->why[0] != '\0') {
        api_add_finding(call, api_format(call, "the maintenance is %s%s%s: %s", maintenance_state_text(m->state), m->at != SLOT_NONE ? " at node " : "",
                                         m->at != SLOT_NONE ? m->steps[m->at].name : "", m->why),
                        &(struct finding){
                            .check = "maintenance",
                            .command = "vipctl maintenance status",
                        });
    }
    if (mixed != NULL) {
        api_add_problem(call, "versions", "finish the upgrade (docs/upgrading.md); until then what only the newer version can do is refused",
                        "different versions: %s (vipctl version)", mixed);
    }
    FOR_ITEMS(split, api_warn_of_split_groups(call->table, call->arena, NULL)) {
        api_add_problem(call, "groups", "vipctl group list shows them; --nodes or --group of vipctl vip set ends it", "%s", split->string);
    }
}

/* --------------------------------------------------------------------------------------------------------- redundancy */

/* Whether the node would stand in if it were in service: as a voter, where a majority is at stake, else for the VIP. */
static bool would_help(const struct table *table, int node, bool votes, const char *name)
{
    int slot = name != NULL ? table_vip_by_name(table, name) : SLOT_NONE;
    const struct vip *vip = slot == SLOT_NONE ? NULL : &table->vips[slot];

    if (votes || vip == NULL) {
        return has_bit(table->voters, node);
    }
    return !table->nodes[node].witness && (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, node)) &&
           (api_get_failing_checks(table, vip, node) & table->required & ~table->roles) == 0;
}

/* What must not fail as well: that follows from the first problem of a node that would stand in. Where there is none, it is told by itself. */
static void find_redundancy(const struct api_call *call)
{
    static const char *const CAUSES[] = { "node", "links", "drain" };
    const struct table *table = call->table;
    struct value *survey = value_map(call->arena);
    uint64_t lost = 0, others = holders(table) | (table->voters & api_get_usable_nodes(call->view));
    bool quorum = true;
    const char *vip = NULL;

    api_put_node_loss_analysis(call, survey);
    if (value_get_bool(survey, "survives", true)) {
        return;
    }
    if (__builtin_popcountll(table->voters) == 2 && !value_get_bool(value_first(value_get(survey, "losses")), "quorum", true)) {
        api_add_two_voters_finding(call);
        return;
    }
    FOR_ITEMS(loss, value_get(survey, "losses")) {
        lost |= 1ull << table_node_by_name(table, value_get_string(loss, "node", ""));
        quorum &= value_get_bool(loss, "quorum", true);
        vip = vip != NULL ? vip : value_as_string(value_first(value_get(loss, "vips")), NULL);
    }
    const char *effect = api_format(call, "%s%s", (others & ~lost) == 0 ? "no other node may fail" : api_format(call, "%s may not fail", api_join_node_names(call, lost, NAMED)),
                                    quorum && vip != NULL ? api_format(call, ": nobody else can hold %s", vip) : "");
    for (size_t i = 0; i < LENGTH(CAUSES); i++) {
        if (!quorum && !streq(CAUSES[i], "node")) {
            continue; /* A node that is drained, or has no interface, still votes. */
        }
        for (struct value *cause = api_get_first_problem(call, CAUSES[i]); cause != NULL; cause = cause->next) {
            int node = table_node_by_name(table, value_get_string(cause, "node", ""));

            if (node != SLOT_NONE && would_help(table, node, !quorum, vip)) {
                value_fill(call->arena, cause, "effect %s", api_format(call, "until %s, %s", streq(CAUSES[i], "drain") ? "that ends" : "it is back", effect));
                return;
            }
        }
    }
    api_add_finding(call, effect,
                    &(struct finding){
                        .check = "redundancy",
                        .ok = true,
                        .advice = quorum ? api_format(call, "vipctl plan --fail %s shows it", api_join_node_names(call, lost & -lost, 1))
                              : "three voters bear the loss of one: vipctl invite prints what the next host needs",
                    });
}

/* ------------------------------------------------------------------------------------------------------------- the list */

/* The problems as rows. asked: the slot of the node that the client is at, or SLOT_NONE where it asks for the cluster alone. */
static struct value *problems_of(const struct api_call *call, int asked)
{
    struct value *rows = value_array(call->arena);

    if (call->table->cluster_id == 0) {
        api_add_problem(call, "founding", "start vipd there, and let the nodes reach each other; where one refuses another, its log tells what to do", "%s",
                        call->daemon->waits);
    } else {
        find_reported(call, call->view->local ? table_node_by_name(call->table, call->daemon->node) : asked);
    }
    if (call->table->cluster_id != 0 && api_has_quorum(call->view)) { /* else it knows what was, not what is */
        find_leader(call);
        FOR_NODES(slot, call->table) {
            find_node(call, slot);
            find_broken_paths(call, slot);
            find_slow(call, slot);
            api_add_bgp_findings(call, slot);
            api_add_route_error_findings(call, slot);
        }
        api_add_routed_in_subnet_finding(call);
        find_foreign(call);
        find_checks(call);
        find_unheld(call);
        api_add_unit_findings(call);
        api_add_provider_findings(call);
        find_restless(call);
        find_others(call);
        api_add_reachability_findings(call);
        api_add_service_findings(call);
        api_add_timing_finding(call);
        api_add_notification_findings(call);
        find_redundancy(call);
        api_add_default_ok_findings(call);
    }
    api_move_findings_to_rows(call, false, rows);
    return rows;
}

struct value *api_list_problems(const struct api_call *call, const struct receiver *receiver)
{
    struct api_call looking = *call;

    looking.findings = &(struct findings){ .receiver = receiver };
    return problems_of(&looking, SLOT_NONE);
}

/* {healthy, node, rows}: the problems, then what is well. */
struct value *api_run_doctor(const struct api_call *call)
{
    const char *asked = call->view->asked != NULL ? call->view->asked : call->daemon->node;
    struct api_call looking = *call;

    looking.findings = &(struct findings){ .receiver = NULL };
    struct value *rows = problems_of(&looking, table_node_by_name(call->table, asked));
    bool healthy = value_first(rows) == NULL;

    api_move_findings_to_rows(&looking, true, rows);
    return value_row(call->arena, "healthy %d, node %s, rows %p", healthy, asked, rows);
}
