/* The one list of problems: what is not as it should be, as the cluster knows it. `status`, `doctor`, the web page and notifications tell it.
 *
 * A problem is a sentence that begins with what it is about, with the time since when it is so, then what follows from it, and a line to type.
 * Causes come before what they cause. The leader makes the list: it hears all nodes, and each has reported what it alone can know (own.c). */

#include "api/status/doctor.h"

#include <string.h>

#include "api/cluster/metrics.h"
#include "api/cluster/receiver.h"
#include "api/cluster/rows.h"
#include "api/cluster/timing.h"
#include "api/cluster/version.h"
#include "api/events/event.h"
#include "api/events/notice_events.h"
#include "api/problems/condition_text.h"
#include "api/problems/dead_disk.h"
#include "api/problems/duplicates.h"
#include "api/problems/finding.h"
#include "api/problems/heartbeat_network.h"
#include "api/problems/inventory.h"
#include "api/problems/kernel_errors.h"
#include "api/problems/own.h"
#include "api/problems/reached.h"
#include "api/problems/without_quorum.h"
#include "api/request/call.h"
#include "api/request/object.h"
#include "api/service/service_status.h"
#include "api/status/detection.h"
#include "api/status/port_findings.h"
#include "api/status/redundancy.h"
#include "api/status/role_findings.h"
#include "api/vip/bgp.h"
#include "api/vip/check.h"
#include "api/vip/check_warnings.h"
#include "api/vip/group.h"
#include "api/vip/exclusivity.h"
#include "api/vip/provider.h"
#include "api/vip/served.h"
#include "api/vip/serving.h"
#include "base/buffer.h"
#include "ownership/core.h"
#include "ownership/lease/restart.h"
#include "ownership/standing/contact.h"
#include "ownership/standing/standing.h"
#include "ownership/standing/vip_conditions.h"
#include "table/history.h"
#include "table/vip/units.h"
#include "wire/value.h"

#define FOREIGN_MAX 20       /* conflicts that are told one by one */
#define NAMED 5              /* VIPs and nodes of one problem */
#define RESTLESS 6           /* moves of a VIP that nobody asked for ... */
#define RESTLESS_MS 600000   /* ... in this time, after which they are told */

/* ------------------------------------------------------------------------------------------------------------ nodes */

static void find_node(const struct api_call *call, int slot)
{
    struct conditions list;

    api_list_node_conditions(call, slot, &list);
    const struct condition *problem = conditions_find_for_view(&list, VIEW_PROBLEM);
    if (problem != NULL) {
        api_add_condition_problem(call, problem);
    }
}

/* Returns whether the node runs, and no problem about its connection to the whole cluster has been listed. */
static bool is_in_contact(const struct api_call *call, int slot)
{
    struct conditions list;

    if (core_is_node_restarting(call->core, slot, call->now)) {
        return false;
    }
    api_list_node_conditions(call, slot, &list);
    return !conditions_include(&list, CONDITION_ABSENT) && !conditions_include(&list, CONDITION_FENCED) && !conditions_include(&list, CONDITION_NO_REPLIES);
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
        if (!is_listed && !contact_exists(call->core, slot, voter) && is_in_contact(call, voter)) {
            voters |= 1ull << voter;
        }
    }
    if (voters == 0) {
        return;
    }
    const char *name = call->table->nodes[slot].name;
    api_add_finding(call, api_format(call, "node %s cannot exchange messages with %s", name, api_join_node_names(call, voters, NAMED)),
                    &(struct finding){
                        .cause = PROBLEM_PATH_BROKEN,
                        .node = name,
                        .advice = "allow UDP and TCP between these nodes in both directions, to vipd's port (7400 by default)",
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
        struct finding finding = {
            .cause = PROBLEM_DISK_STALLED,
            .node = name,
            .effect = "the node cannot be the leader, and gets no new VIPs",
            .command = api_format(call, "dmesg  # on %s", name),
        };
        api_advise_on_dead_disk(call, slot, &finding);
        api_add_finding(call, api_format(call, "node %s: its disk has not responded for %.1f s", name, late_ms / 1000.0), &finding);
    }
    if (disk.error != 0) {
        api_add_finding(call, api_format(call, "node %s cannot write to its disk: %s", name, strerror(disk.error)),
                        &(struct finding){
                            .cause = PROBLEM_DISK_ERROR,
                            .node = name,
                            .effect = "vipd on that node will exit at the next change or failover",
                            .command = api_format(call, "dmesg  # on %s", name),
                        });
    } else if (late_ms == 0 && disk.sync_ms >= API_SLOW_SYNC_MS) {
        api_add_finding(call, api_format(call, "node %s: its disk is slow (a sync takes %u ms)", name, disk.sync_ms),
                        &(struct finding){ .cause = PROBLEM_DISK_SLOW, .ok = true });
    }
    core_node_slew(call->core, slot, call->now, &clock);
    uint32_t ppm = MAX(clock.slow_ppm, clock.fast_ppm);
    if (ppm > 0) {
        const char *effect = "failovers may take slightly longer";
        if (clock.unfit) {
            effect = "the node cannot hold VIPs until the slewing stops";
        } else if (clock.slow_ppm > 0) {
            effect = "its lease is shortened";
        }
        api_add_finding(call, api_format(call, "node %s: its clock is being slewed by %.1f%%: %s", name, ppm / 10000.0, effect),
                        &(struct finding){
                            .cause = PROBLEM_CLOCK_SLEWED,
                            .node = name,
                            .command = api_format(call, "chronyc tracking  # on %s", name),
                            .advice = "this stops when the clock is correct (see also timedatectl timesync-status); to reduce the effect, lower chrony's maxslewrate",
                        });
    }
}

/* Returns the cause of a row of a node's self-diagnostics. */
static enum problem_cause get_reported_cause(const struct value *row)
{
    return problem_cause_from_string(value_get_string(row, "cause", ""));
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
                enum problem_cause cause = get_reported_cause(row);

                api_add_finding(call, slot == asked ? text : api_format(call, "node %s: %s", name, text),
                                &(struct finding){
                                    .check = check,
                                    .cause = cause,
                                    .is_derived = cause == PROBLEM_PACKET_FENCE || cause == PROBLEM_SERVICES_UNAVAILABLE,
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
        api_add_problem(call, PROBLEM_LEADER_UNREACHABLE, "check that firewalls allow TCP between the two nodes: heartbeats use UDP, but changes use TCP", "node %s cannot connect to the leader, %s",
                        call->daemon->node, api_get_node_name(call->table, table_node_by_id(call->table, unreached)));
    } else if (core_leader(call->core) == 0 && core_has_quorum(call->core, call->now) && slow_voters(call) != 0) {
        api_add_problem(call, PROBLEM_ELECTION_WAITS_FOR_DISK, api_format(call, "the election is waiting for the disk of %s", api_join_node_names(call, slow_voters(call), NAMED)),
                        "the cluster has no leader, so changes and failovers are not possible");
    } else if (core_leader(call->core) == 0) {
        api_add_problem(call, PROBLEM_NO_LEADER, "check that more than half of the voters can reach each other by TCP and UDP", "the cluster has no leader, so changes and failovers are not possible");
    }
    if (!core_caught_up(call->core)) {
        api_add_problem(call, PROBLEM_CATCHING_UP, "if this persists, check the network between this node and the leader", "node %s is still catching up with the cluster's changes",
                        call->daemon->node);
    }
}

static void find_foreign(const struct api_call *call)
{
    uint32_t n = 0;
    struct conditions list;

    FOR_PROBLEMS(problem, &call->findings->objects) {
        if (!problem_is_observed_as(problem, PROBLEM_ADDRESS_CONFLICT)) {
            continue;
        }
        n++;
        if (n <= FOREIGN_MAX) {
            conditions_list_for_vip(call->core, problem->subject, call->now, &list);
            api_add_condition_problem(call, conditions_find_for_view(&list, VIEW_PROBLEM));
        }
    }
    if (n > FOREIGN_MAX) {
        api_add_finding(call, api_format(call, "there are address conflicts for %u more VIP%s", n - FOREIGN_MAX, plural(n - FOREIGN_MAX)),
                        &(struct finding){.cause = PROBLEM_ADDRESS_CONFLICT, .is_derived = true, .advice = "vipctl vip list -o wide"});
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
        return "the check lowers the node's priority, so VIPs with preferences may move; other VIPs stay";
    }
    FOR_VIPS(slot, vip, table) {
        if (!vip->settings.enabled || !has_bit(table_checks_of(table, vip), check)) {
            continue;
        }
        if (vip->owner != SLOT_NONE && has_bit(failing, vip->owner)) {
            bool is_down = api_judge_served(call, NULL, slot).state == SERVED_FAULTY;
            return api_format(call, "VIP %s %s on its owner %s: no other node can hold it", vip->name,
                              is_down ? "is held, but not serving, and stays" : "stays", table->nodes[vip->owner].name);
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
        return api_format(call, "VIP %s cannot run on a node where the check fails", first);
    }
    return api_format(call, "%s and %u more VIP%s cannot run on a node where the check fails", first, n - 1, plural(n - 1));
}

/* Returns advice if the check may fail only because a VIP's unit does not run on those nodes, and otherwise NULL. */
static const char *advise_owner_scope(const struct api_call *call, int slot)
{
    const struct table *table = call->table;
    const struct check *check = &table->checks[slot];

    FOR_VIPS(at, vip, table) {
        uint64_t owner = vip->owner == SLOT_NONE ? 0 : 1ull << vip->owner;
        if (units_follow_vip(table, vip) && has_bit(table_checks_of(table, vip), slot) && (check->passing & ~owner) == 0) {
            return api_format(call, "if the check tests %s, which runs only on the owner, run vipctl check set %s --scope owner",
                              units_get_list(table, vip), check->spec.name);
        }
    }
    return NULL;
}

static void find_checks(const struct api_call *call)
{
    const struct table *table = call->table;
    uint64_t nodes = holders(table);
    uint64_t failing_nodes[CHECKS_MAX] = {0};
    enum problem_cause causes[CHECKS_MAX] = {PROBLEM_OK};

    FOR_PROBLEMS(problem, &call->findings->objects) {
        if (problem->kind == ALERT_SUBJECT_CHECK && problem->is_observed) {
            causes[problem->subject] = problem->cause;
            failing_nodes[problem->subject] |= problem->node != SLOT_NONE ? 1ull << problem->node : 0;
        }
    }
    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        const char *name = table->checks[slot].spec.name;
        uint64_t failing = failing_nodes[slot];

        if (table->checks[slot].spec.role) {
            api_add_role_check_findings(call, slot, causes[slot]);
            continue;
        }
        if (failing == 0) {
            continue;
        }
        int first = __builtin_ctzll(failing);
        const char *said = value_get_string(value_get(api_get_node_self_diagnostics(call, first), "checks"), name, "");
        int64_t since_ms = fails_since(table, name, failing);
        bool alone = failing == 1ull << first, all = !alone && (table->checks[slot].passing & nodes) == 0;

        api_add_finding(call, api_format(call, "check %s fails on %s%s%s%s%s", name, all ? "every node" : api_join_node_names(call, failing, NAMED), api_format_since_time(call, since_ms),
                                         table->checks[slot].is_unproven ? ", and has never passed" : "", said[0] != '\0' ? ": " : "", said),
                        &(struct finding){
                            .cause = PROBLEM_CHECK_FAILING,
                            .is_derived = true,
                            .node = alone ? table->nodes[first].name : NULL,
                            .since_ms = since_ms,
                            .effect = effect_of_check(call, slot, failing),
                            .advice = advise_owner_scope(call, slot),
                            .command = api_format(call, "vipctl check show %s", name),
                        });
    }
}

/* VIPs that nobody holds: the first few by name, and why the first is so. */
static void find_unheld(const struct api_call *call)
{
    const char *names = "";
    uint32_t n = 0;
    int first = 0;
    char why[192];

    FOR_PROBLEMS(problem, &call->findings->objects) {
        if (problem_is_observed_as(problem, PROBLEM_VIP_UNHELD)) {
            if (n < NAMED) {
                names = api_format(call, "%s%s%s", names, n > 0 ? ", " : "", call->table->vips[problem->subject].name);
            }
            if (n == 0) {
                first = problem->subject;
            }
            n++;
        }
    }
    if (n == 0) {
        return;
    }
    const char *name = call->table->vips[first].name;
    int64_t since_ms = api_get_vip_state_start_ms(call, first, api_get_vip_state(call->view, first, why));
    const char *text;
    const char *effect = NULL;
    if (n == 1) {
        text = api_format(call, "VIP %s is not held by any node%s: %s", name, api_format_since_time(call, since_ms), why);
    } else {
        text = api_format(call, "%u VIPs are not held by any node%s: %s%s", n, api_format_since_time(call, since_ms), names, n > NAMED ? ", ..." : "");
        effect = api_format(call, "%s: %s", name, why);
    }
    api_add_finding(call, text,
                    &(struct finding){
                        .cause = PROBLEM_VIP_UNHELD,
                        .is_derived = true,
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

        if (entry->kind == HISTORY_MOVE && entry->at_ms < call->view->wall_ms - RESTLESS_MS) {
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
                                         n == 1 ? "" : api_format(call, "; other VIPs that move as often: %u", n - 1)),
                        &(struct finding){
                            .cause = PROBLEM_VIP_FLAPPING,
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
                            .cause = PROBLEM_MAINTENANCE_INTERRUPTED,
                            .command = "vipctl maintenance status",
                        });
    }
    if (mixed != NULL) {
        api_add_problem(call, PROBLEM_MIXED_VERSIONS, "finish the upgrade (docs/operate/upgrading.md); until then, features of the newer version are not available",
                        "the nodes run different versions: %s", mixed);
    }
    FOR_ITEMS(split, api_warn_of_split_groups(call->table, call->arena, NULL)) {
        api_add_problem(call, PROBLEM_GROUP_SPLIT, "run vipctl group list, then change the VIPs with vipctl vip set --nodes or --group", "%s", split->string);
    }
}

/* ------------------------------------------------------------------------------------------------------------- the list */

/* Returns the problems. asked: the slot of the node that the client is at, or SLOT_NONE where it asks for the cluster alone. */
static struct listed_finding *problems_of(const struct api_call *call, int asked)
{
    if (call->table->cluster_id == 0) {
        api_add_problem(call, PROBLEM_NOT_STARTED, "start vipd on the missing nodes, and check the network between the nodes; if one node rejects another, its log has the reason", "%s",
                        call->daemon->waits);
    } else {
        find_reported(call, call->view->local ? table_node_by_name(call->table, call->daemon->node) : asked);
    }
    api_add_serving_findings(call);
    api_add_without_quorum_finding(call);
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
        api_add_port_findings(call);
        find_unheld(call);
        api_add_exclusivity_finding(call);
        api_add_unit_findings(call);
        api_add_provider_findings(call);
        find_restless(call);
        find_others(call);
        api_add_reachability_findings(call);
        api_add_service_findings(call);
        api_add_backend_role_findings(call);
        api_add_circular_check_findings(call);
        api_add_timing_finding(call);
        api_add_notification_findings(call);
        api_add_missing_arbiter_problem(call);
        api_add_redundancy_finding(call);
        api_add_heartbeat_network_note(call, asked);
        api_add_default_ok_findings(call);
    }
    return api_take_findings(call, false);
}

static struct problem_list select_problems(const struct api_call *call, const struct problem_list *all, const struct receiver *receiver)
{
    struct problem_list selected = {0};

    FOR_PROBLEMS(problem, all) {
        if (problem->kind != ALERT_SUBJECT_VIP || notice_filter_matches_vip(call->table, receiver, problem->subject)) {
            api_append_problem(call, &selected, problem);
        }
    }
    return selected;
}

static struct listed_finding *select_findings(const struct api_call *call, struct listed_finding *all, const struct receiver *receiver)
{
    struct listed_finding **link = &all;

    while (*link != NULL) {
        const char *name = (*link)->details.vip;
        int vip = name != NULL ? table_vip_by_name(call->table, name) : SLOT_NONE;

        if (vip != SLOT_NONE && !notice_filter_matches_vip(call->table, receiver, vip)) {
            *link = (*link)->next;
        } else {
            link = &(*link)->next;
        }
    }
    return all;
}

struct listed_finding *api_list_problems(const struct api_call *call, const struct receiver *receiver)
{
    struct api_call looking = *call;
    struct findings findings = { .objects = api_detect_object_problems(call) };

    if (receiver != NULL) {
        findings.objects = select_problems(call, &findings.objects, receiver);
    }
    looking.findings = &findings;
    struct listed_finding *problems = problems_of(&looking, SLOT_NONE);
    if (receiver != NULL) {
        problems = select_findings(call, problems, receiver);
    }
    api_mark_duplicate_problems(&looking, problems);
    return problems;
}

static struct problem convert_finding(const struct table *table, const struct listed_finding *listed)
{
    const struct finding *finding = &listed->details;
    int vip = finding->vip != NULL ? table_vip_by_name(table, finding->vip) : SLOT_NONE;
    bool is_excused = finding->is_paused || (listed->is_duplicate && finding->cause == PROBLEM_PORT_FAILING);

    return (struct problem){
        .cause = finding->cause,
        .kind = vip != SLOT_NONE ? ALERT_SUBJECT_VIP : ALERT_SUBJECT_NONE,
        .subject = vip,
        .node = finding->node != NULL ? table_node_by_name(table, finding->node) : SLOT_NONE,
        .since_ms = finding->since_ms,
        .detail = listed->message,
        .port = finding->port,
        .is_observed = true,
        .is_confirmed = !is_excused,
        .is_excused = is_excused,
    };
}

struct problem_list api_detect_problems(const struct api_call *call)
{
    struct api_call looking = *call;
    struct findings findings = { .objects = api_detect_object_problems(call) };
    struct problem_list all = {0};

    looking.findings = &findings;
    struct listed_finding *problems = problems_of(&looking, SLOT_NONE);
    api_mark_duplicate_problems(&looking, problems);
    for (const struct listed_finding *listed = problems; listed != NULL; listed = listed->next) {
        if (!listed->details.is_derived) {
            const struct problem problem = convert_finding(call->table, listed);
            api_append_problem(call, &all, &problem);
        }
    }
    if (all.first == NULL) {
        return findings.objects;
    }
    if (findings.objects.first != NULL) {
        all.last->next = findings.objects.first;
        all.last = findings.objects.last;
    }
    return all;
}

/* {healthy, node, rows}: the problems, then what is well. */
struct value *api_run_doctor(const struct api_call *call)
{
    const char *asked = call->view->asked != NULL ? call->view->asked : call->daemon->node;
    struct api_call looking = *call;

    looking.findings = &(struct findings){ .objects = api_detect_object_problems(call) };
    const struct listed_finding *problems = problems_of(&looking, table_node_by_name(call->table, asked));
    struct value *rows = value_array(call->arena);
    bool healthy = problems == NULL;

    api_add_differing_program_notes(&looking);
    if (api_has_quorum(call->view)) {
        api_add_unknown_port_notes(&looking);
    }
    api_append_finding_rows(call, problems, rows);
    api_append_finding_rows(call, api_take_findings(&looking, true), rows);
    struct value *result = value_row(call->arena, "healthy %d, node %s, rows %p", healthy, asked, rows);
    api_put_outage_summary(call, result);
    return result;
}
