/* Says in two lines what is down, and what to type. See summary.h. */

#include "api/status/summary.h"

#include "api/problems/own_quorum.h"
#include "api/request/stateless_holder.h"
#include "api/vip/check.h"
#include "api/vip/served.h"

#define NAMES_MAX 3

/* The VIPs about which the summary makes one statement. */
struct vip_names
{
    uint32_t n;
    const struct vip *named[NAMES_MAX];
};

struct vip_verdicts
{
    uint32_t n_enabled;
    struct vip_names down;
    struct vip_names unknown;
    struct vip_names served;
    uint64_t holders;  /* the nodes that hold the served VIPs */
    bool needs_quorum; /* An exclusive VIP that is down or unknown may have no holder. */
};

static void add_name(struct vip_names *set, const struct vip *vip)
{
    if (set->n < NAMES_MAX) {
        set->named[set->n] = vip;
    }
    set->n++;
}

static void add_verdict(const struct api_call *call, int slot, struct served served,
                        struct vip_verdicts *verdicts)
{
    const struct vip *vip = &call->table->vips[slot];
    int holder = api_get_holder(call->view, slot);
    bool has_fault =
        served.state == SERVED_UNHELD || served.state == SERVED_UNREACHABLE || served.state == SERVED_FAULTY;

    verdicts->n_enabled++;
    if (served.state == SERVED_YES) {
        add_name(&verdicts->served, vip);
        verdicts->holders |= holder != SLOT_NONE ? 1ull << holder : 0;
    } else if (served.state == SERVED_UNKNOWN) {
        add_name(&verdicts->unknown, vip);
        verdicts->needs_quorum |= !vip->settings.stateless;
    } else if (served.is_outage || has_fault) {
        add_name(&verdicts->down, vip);
        verdicts->needs_quorum |= !vip->settings.stateless && served.state != SERVED_FAULTY;
    }
}

static struct vip_verdicts collect_verdicts(const struct api_call *call)
{
    struct vip_verdicts verdicts = {0};
    struct served_scan scan;

    api_begin_served_scan(call, &scan);
    FOR_VIPS(slot, vip, call->table) {
        if (vip->settings.enabled) {
            add_verdict(call, slot, api_judge_served(call, &scan, slot), &verdicts);
        }
    }
    return verdicts;
}

/* Returns the start of a clause, such as "VIP web is" or "VIPs a, b, c and 2 more are". */
static const char *format_vips_with_verb(const struct api_call *call, const struct vip_names *set)
{
    const char *names = set->named[0]->name;

    if (set->n == 1) {
        return api_format(call, "VIP %s is", names);
    }
    for (uint32_t i = 1; i < MIN(set->n, NAMES_MAX); i++) {
        names = api_format(call, "%s%s%s", names, i == set->n - 1 ? " and " : ", ", set->named[i]->name);
    }
    if (set->n > NAMES_MAX) {
        return api_format(call, "VIPs %s and %u more are", names, set->n - NAMES_MAX);
    }
    return api_format(call, "VIPs %s are", names);
}

static void append_clause(const struct api_call *call, struct summary *summary, const char *clause)
{
    summary->text = summary->text != NULL ? api_format(call, "%s; %s", summary->text, clause) : clause;
}

static void append_clause_about_nodes(const struct api_call *call, struct summary *summary, uint64_t nodes,
                                      const char *state)
{
    bool is_one = __builtin_popcountll(nodes) == 1;

    if (nodes == 0) {
        return;
    }
    append_clause(call, summary,
                  api_format(call, "%s %s %s %s", is_one ? "node" : "nodes",
                             api_join_node_names(call, nodes, NAMES_MAX), is_one ? "is" : "are", state));
}

/* ---------------------------------------------------------------- The next step */

static void advise_as_problem(const struct api_call *call, const struct listed_finding *problem,
                              struct summary *summary)
{
    if (problem->details.command != NULL) {
        summary->advice = "Next, run:";
        summary->command = problem->details.command;
    } else if (problem->details.advice != NULL) {
        summary->advice = api_format(call, "Next: %s", problem->details.advice);
    }
}

static int find_node_of_problem(const struct api_call *call, const struct listed_finding *problem)
{
    return problem->details.node != NULL ? table_node_by_name(call->table, problem->details.node) : SLOT_NONE;
}

/* Returns whether the problem is about a node that the VIP's settings and checks would accept. */
static bool is_about_candidate(const struct api_call *call, const struct listed_finding *problem,
                               const struct vip *vip)
{
    const struct table *table = call->table;
    int node = find_node_of_problem(call, problem);

    if (node == SLOT_NONE || table->nodes[node].witness) {
        return false;
    }
    return (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, node)) &&
           (api_get_failing_checks(table, vip, node) & table->required) == 0;
}

/* A higher rank means that the problem's command is more likely to end the outage of a VIP. */
enum remedy_rank
{
    REMEDY_NONE,
    REMEDY_EXPLAINS_VIP,
    REMEDY_STARTS_NODE,
    REMEDY_REPAIRS_INTERFACE, /* That node runs, so nothing else is missing. */
    REMEDY_UNDRAINS_NODE,
    REMEDY_REPAIRS_VIP,
    REMEDY_PROMOTES, /* Without a primary, nothing else can help. */
    REMEDY_ENDS_BAR,
};

static enum remedy_rank rank_remedy(const struct api_call *call, const struct listed_finding *problem,
                                    const struct vip *vip)
{
    enum problem_cause cause = problem->details.cause;

    if (problem->details.vip != NULL && streq(problem->details.vip, vip->name)) {
        if (cause == PROBLEM_VIP_UNHELD) {
            return REMEDY_EXPLAINS_VIP;
        }
        if (cause == PROBLEM_ROLE_MISSING ||
            cause == PROBLEM_BACKENDS_FAILING) { /* It names a VIP only for a role. */
            return REMEDY_PROMOTES;
        }
        if (cause == PROBLEM_ROLE_BARRED) {
            return REMEDY_ENDS_BAR;
        }
        /* A failing port takes a VIP down only as the problem that says so. */
        bool is_harmless = cause == PROBLEM_SERVED_WITHOUT_QUORUM || cause == PROBLEM_PORT_FAILING;
        return is_harmless ? REMEDY_NONE : REMEDY_REPAIRS_VIP;
    }
    if (!is_about_candidate(call, problem, vip)) {
        return REMEDY_NONE;
    }
    if (cause == PROBLEM_NODE_DRAINED) {
        return REMEDY_UNDRAINS_NODE;
    }
    if (cause == PROBLEM_NODE_LINKS_DOWN) {
        return REMEDY_REPAIRS_INTERFACE;
    }
    if (cause == PROBLEM_NODE_DOWN || cause == PROBLEM_NODE_STOPPED) {
        return REMEDY_STARTS_NODE;
    }
    return REMEDY_NONE;
}

/* Returns the problem whose remedy it advises, or NULL. */
static const struct listed_finding *advise_on_outage(const struct api_call *call,
                                                     const struct listed_finding *problems,
                                                     const struct vip *vip, struct summary *summary)
{
    const struct listed_finding *best = NULL;
    enum remedy_rank best_rank = REMEDY_NONE;

    summary->advice = "Next, run:";
    summary->command = api_format(call, "vipctl explain vip %s", vip->name);
    for (const struct listed_finding *problem = problems; problem != NULL; problem = problem->next) {
        enum remedy_rank rank = rank_remedy(call, problem, vip);

        if (rank > best_rank && (problem->details.command != NULL || rank >= REMEDY_PROMOTES)) {
            best_rank = rank;
            best = problem;
            summary->command = problem->details.command;
        }
    }
    if (best_rank >= REMEDY_PROMOTES) { /* An administrator must decide which data is right. */
        summary->advice = api_format(call, "Next: %s", best->details.advice);
        summary->command = NULL;
    }
    return best;
}

/* ---------------------------------------------------------------- With a quorum */

/* Returns the first problem that has taken neither a VIP nor a node down, but disturbs them, or NULL. */
static const struct listed_finding *find_disturbance(const struct listed_finding *problems)
{
    for (const struct listed_finding *problem = problems; problem != NULL; problem = problem->next) {
        enum problem_cause cause = problem->details.cause;

        if (cause == PROBLEM_NODE_CANNOT_RECEIVE || cause == PROBLEM_PATH_BROKEN ||
            cause == PROBLEM_VIP_FLAPPING) {
            return problem;
        }
    }
    return NULL;
}

static void summarise_disturbance(const struct api_call *call, const struct listed_finding *problem,
                                  struct summary *summary)
{
    struct listed_finding brief = *problem;

    if (problem->details.cause == PROBLEM_NODE_CANNOT_RECEIVE) {
        brief.message = api_format(call, "node %s receives no heartbeats", problem->details.node);
        brief.details.command = NULL; /* Its advice names the repair. */
    }
    append_clause(call, summary, brief.message);
    if (summary->advice == NULL) {
        advise_as_problem(call, &brief, summary);
    }
}

/* Names the first port that fails on a VIP's holder, and else the standbys that fail one. Returns whether a
 * holder fails a port. */
static bool summarise_ports(const struct api_call *call, const struct listed_finding *problems,
                            struct summary *summary)
{
    uint64_t standbys = 0;

    for (const struct listed_finding *problem = problems; problem != NULL; problem = problem->next) {
        const struct finding *details = &problem->details;

        if (details->is_on_holder) {
            append_clause(call, summary,
                          api_format(call, "port %u/%s of VIP %s fails on its holder %s",
                                     details->port.number, details->port.is_udp ? "udp" : "tcp", details->vip,
                                     details->node));
            return true;
        }
        if (details->port.number != 0) {
            standbys |= 1ull << find_node_of_problem(call, problem);
        }
    }
    append_clause_about_nodes(call, summary, standbys, "not ready");
    return false;
}

static struct summary summarise_with_quorum(const struct api_call *call,
                                            const struct listed_finding *problems,
                                            const struct vip_verdicts *verdicts)
{
    struct summary summary = {0};
    uint64_t down_nodes = 0;

    for (const struct listed_finding *problem = problems; problem != NULL; problem = problem->next) {
        enum problem_cause cause = problem->details.cause;
        int node = find_node_of_problem(call, problem);

        if (node == SLOT_NONE || (cause != PROBLEM_NODE_DOWN && cause != PROBLEM_NODE_STOPPED)) {
            continue;
        }
        if (down_nodes == 0) {
            advise_as_problem(call, problem, &summary);
        }
        down_nodes |= 1ull << node;
    }
    if (verdicts->down.n > 0) {
        append_clause(call, &summary,
                      api_format(call, "%s down", format_vips_with_verb(call, &verdicts->down)));
        const struct listed_finding *cause =
            advise_on_outage(call, problems, verdicts->down.named[0], &summary);
        if (cause != NULL && cause->details.cause == PROBLEM_NODE_DRAINED) {
            append_clause(call, &summary, api_format(call, "node %s is drained", cause->details.node));
        }
    }
    append_clause_about_nodes(call, &summary, down_nodes, "down");
    const struct listed_finding *disturbance = find_disturbance(problems);
    if (disturbance != NULL) {
        summarise_disturbance(call, disturbance, &summary);
    }
    bool has_failing_clients = verdicts->down.n > 0 || summarise_ports(call, problems, &summary);
    if (!has_failing_clients && verdicts->n_enabled > 0 && verdicts->served.n == verdicts->n_enabled) {
        append_clause(call, &summary, "every VIP is served");
    }
    return summary;
}

/* ---------------------------------------------------------------- Without a quorum */

/* Returns the other nodes that can hold VIPs. */
static uint64_t find_other_holders(const struct api_call *call)
{
    uint64_t nodes = 0;

    FOR_EACH_NODE(slot, node, call->table) {
        if (node->id != call->daemon->id && !node->witness) {
            nodes |= 1ull << slot;
        }
    }
    return nodes;
}

/* This node cannot tell whether the nodes that it does not reach are off, or serve the VIPs. */
static const char *describe_unknown_vips(const struct api_call *call, const struct vip_names *unknown)
{
    uint64_t others = find_other_holders(call);
    const char *start = format_vips_with_verb(call, unknown);

    if (others == 0 || (others & call->daemon->heard) != 0) {
        return api_format(call, "%s possibly down", start);
    }
    return api_format(call, "%s down unless %s serves %s", start,
                      api_join_alternative_nodes(call, others, NAMES_MAX), unknown->n == 1 ? "it" : "them");
}

static const char *describe_served_vips(const struct api_call *call, const struct vip_verdicts *verdicts)
{
    bool is_alone = (find_other_holders(call) & call->daemon->heard) == 0;
    const char *start = "every VIP is";

    if (verdicts->served.n <= NAMES_MAX || verdicts->served.n < verdicts->n_enabled) {
        start = format_vips_with_verb(call, &verdicts->served);
    }
    if (__builtin_popcountll(verdicts->holders) > 1) {
        return api_format(call, "%s served", start); /* Two names would read as two holders of one VIP. */
    }
    return api_format(call, "%s served by %s%s", start,
                      api_join_node_names(call, verdicts->holders, NAMES_MAX),
                      is_alone && verdicts->unknown.n == 0 ? ", without redundancy" : "");
}

/* Returns the problem of this host that has cost it its quorum, or NULL. */
static const struct listed_finding *find_local_cause(const struct listed_finding *problems)
{
    for (const struct listed_finding *problem = problems; problem != NULL; problem = problem->next) {
        enum problem_cause cause = problem->details.cause;

        if (cause == PROBLEM_LISTEN_ADDRESS || cause == PROBLEM_CLUSTER_LINK_DOWN ||
            cause == PROBLEM_UDP_BLOCKED) {
            return problem;
        }
    }
    return NULL;
}

static void advise_without_quorum(const struct api_call *call, const struct listed_finding *problems,
                                  const struct vip_verdicts *verdicts, struct summary *summary)
{
    const struct quorum_wait wait = api_find_quorum_wait(call);
    const struct listed_finding *local_cause = find_local_cause(problems);

    if (local_cause != NULL) {
        advise_as_problem(call, local_cause, summary);
    } else if (verdicts->down.n > 0 && !verdicts->needs_quorum) {
        advise_on_outage(call, problems, verdicts->down.named[0], summary); /* The repair needs no quorum. */
    } else if (wait.missing != 0) {
        bool is_only_for_changes = !verdicts->needs_quorum;
        const struct quorum_remedy remedy = api_advise_on_quorum_wait(call, &wait, is_only_for_changes);

        summary->advice = remedy.advice;
        summary->command = remedy.command;
    } else {
        summary->advice = "On each of the other nodes, run:";
        summary->command = "vipctl status";
    }
}

static struct summary summarise_without_quorum(const struct api_call *call,
                                               const struct listed_finding *problems,
                                               const struct vip_verdicts *verdicts)
{
    struct summary summary = {0};

    if (verdicts->down.n > 0) {
        append_clause(call, &summary,
                      api_format(call, "%s down", format_vips_with_verb(call, &verdicts->down)));
    }
    if (verdicts->unknown.n > 0) {
        append_clause(call, &summary, describe_unknown_vips(call, &verdicts->unknown));
    } else {
        append_clause_about_nodes(call, &summary, api_find_quorum_wait(call).missing, "unreachable");
    }
    if (verdicts->served.n > 0) {
        append_clause(call, &summary, describe_served_vips(call, verdicts));
    }
    advise_without_quorum(call, problems, verdicts, &summary);
    return summary;
}

struct summary api_summarise_problems(const struct api_call *call, const struct listed_finding *problems)
{
    if (problems == NULL || call->table->cluster_id == 0) {
        return (struct summary){0};
    }
    const struct vip_verdicts verdicts = collect_verdicts(call);
    if (api_has_quorum(call->view)) {
        return summarise_with_quorum(call, problems, &verdicts);
    }
    return summarise_without_quorum(call, problems, &verdicts);
}
