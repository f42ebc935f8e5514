/* What a node finds of itself: what it alone can know, from its own kernel, its own files and its own runs of checks. Others learn of it by its
 * report to the leader. */

#include "api/problems/own.h"

#include "api/api.h"
#include "api/problems/finding.h"
#include "api/request/call.h"
#include "api/vip/hook.h"
#include "ownership/core.h"
#include "wire/value.h"

/* Whether its file has got another address, and the cluster has not. */
static bool listens_elsewhere(const struct api_call *call, int self)
{
    const struct endpoint *here = call->daemon->listen, *known = self == SLOT_NONE ? here : &call->table->nodes[self].at;

    if (here == NULL || !core_caught_up(call->core) || endpoint_equal(here, known)) {
        return false;
    }
    const char *name = call->table->nodes[self].name;
    api_add_problem(call, "address", api_format(call, "stop vipd on %s; on another node: vipctl node set %s --address %s; then start it", name, name, ENDPOINT_TEXT(here)),
                    "%s listens at %s, and the cluster looks for it at %s: no other node hears it", name, ENDPOINT_TEXT(here), ENDPOINT_TEXT(known));
    return true;
}

/* What it cannot reach, and how it stands there: others may well hold everything. Its own dead interface comes first. */
static void check_majority(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;
    int self = table_node_by_name(call->table, daemon->node);
    int64_t since_ms = call->view->wall_ms - (int64_t)core_alone_ms(call->core, call->now);
    bool elsewhere = listens_elsewhere(call, table_node_by_id(call->table, daemon->id));
    uint64_t others = 0;

    if (api_has_quorum(call->view)) {
        return;
    }
    FOR_NODES(slot, call->table) {
        others |= (uint64_t)(slot != self) << slot;
    }
    FOR_BITS(slot, elsewhere ? 0 : others & daemon->connected) {
        api_add_problem(call, "node", "let the firewalls pass both to the port of `listen:`, on this node first",
                        "node %s is connected, by TCP, but its heartbeats do not arrive, which are UDP", call->table->nodes[slot].name);
    }
    if (daemon->dead_link != NULL) {
        api_add_finding(call, api_format(call, "interface %s of %s is down", daemon->dead_link, daemon->node),
                        &(struct finding){
                            .check = "interfaces",
                            .effect = "by it this node reaches the others",
                            .command = api_format(call, "ip link set %s up", daemon->dead_link),
                        });
    }
    uint64_t silent = others & ~daemon->heard;
    api_add_finding(call, api_format(call, silent == others ? "%s is cut off%s: it hears no other node; others may hold the VIPs: look there"
                                                            : "%s has no majority of the voters%s, and holds nothing; others may hold the VIPs: look there",
                                     daemon->node, api_format_since_time(call, since_ms)),
                    &(struct finding){
                        .check = "quorum",
                        .since_ms = since_ms,
                        .effect = silent == 0 || silent == others ? NULL : api_format(call, "not heard: %s", api_join_node_names(call, silent, 8)),
                        .command = api_format(call, "vipctl status, on %s", api_join_node_names(call, others, 2)),
                    });
}

/* What the host has done to this node's network. */
static void check_host(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;

    if (daemon->off_address != NULL) {
        api_add_problem(call, "address", "put it back; to give the node another one: docs/operations.md",
                        "%s, at which this node listens, is on none of its interfaces: no other node hears it", daemon->off_address);
    } else if (daemon->taken_address != NULL) {
        api_add_problem(call, "address", "find that host; then take the address off this node's interface and put it back",
                        "another host has %s, at which this node listens: the kernel does not use it, and no other node hears it", daemon->taken_address);
    }
    if (daemon->intruder != NULL) {
        api_add_finding(call, api_format(call, "something else put %s of %s: vipd removed it%s", daemon->intruder, daemon->node, api_format_since_time(call, daemon->intruder_ms)),
                        &(struct finding){
                            .check = "intruder",
                            .since_ms = daemon->intruder_ms,
                            .advice = "look for a tool or DHCP server that has the address in its configuration",
                            .effect = daemon->bare_link == NULL ? NULL : api_format(call, "%s has no address of its own now", daemon->bare_link),
                        });
    }
    if (daemon->lacks_rule != NULL) {
        api_add_problem(call, "rules", "ip rule, there, shows it; --rule of the VIP gives it one of its own", "%s", daemon->lacks_rule);
    }
    if (daemon->services_why != NULL && call->table->services_end > 0) {
        api_add_problem(call, "services", "vipctl service list shows them", "services do not work on this node: %s", daemon->services_why);
    }
}

static void check_fence(const struct api_call *call)
{
    const char *why = call->daemon->fence_why;

    if (streq(call->daemon->fence, "none")) {
        bool is_witness = core_report(call->core)->witness;
        api_add_finding(call, why,
                        &(struct finding){
                            .check = "fence",
                            .ok = is_witness,
                            .effect = is_witness ? "a witness does not need it" : "the node votes, but holds no VIP",
                            .advice = is_witness ? NULL : "boot a kernel that accepts the fence, or install a version of vipd that this kernel accepts",
                        });
    } else if (streq(call->daemon->fence, "kernel") && why == NULL) {
        api_add_ok_finding(call, "fence", "the kernel enforces the end of the lease");
    } else {
        api_add_problem(call, "fence",
                        "a stopped daemon can hold a VIP until valid_lft ends: remove `fence: addresses` where the kernel allows, or whatever took the tc "
                        "filter away",
                        "the kernel does not enforce the end of the lease%s%s", why != NULL ? ": " : "", why != NULL ? why : "");
    }
}

/* By its own kernel, for a node that is cut off cannot change the table. The interfaces that its file names: a slip of the pen there would show
 * when the others have died. Where it names none, whether there may be more than are looked at. */
static void check_links(const struct api_call *call)
{
    const struct report *report = core_report(call->core);
    unsigned subnets = 0;

    if (node_faults_have_fence(&report->faults)) {
        return; /* Without the fence, every interface is reported as down. */
    }
    FOR_FIRST(link, report->links, report->n_links) {
        subnets += link_has_subnet(link);
        bool told = call->daemon->dead_link != NULL && !api_has_quorum(call->view) && streq(call->daemon->dead_link, link->name);
        if (call->daemon->names_interfaces && !link->up && !told) {
            api_add_finding(call, api_format(call, "interface %s is down, or there is none of that name: it carries no VIP", link->name),
                            &(struct finding){
                                .check = "interfaces",
                                .command = api_format(call, "ip link show %s", link->name),
                                .advice = "ip link shows them; interfaces: in the node's file says which may carry VIPs",
                            });
        }
    }
    if (!report->links_full) {
        return;
    }
    if (call->table->format >= 6) {
        /* The node's file cannot name too many, so a node with named interfaces has all that it should. */
        if (!call->daemon->names_interfaces) {
            api_add_problem(call, "interfaces", CLUSTER_LINK_LIMIT_ADVICE,
                            "this node has more than %d interfaces: only %d can carry VIPs, first those with a subnet, then the oldest", LINKS_MAX,
                            LINKS_MAX);
        }
        return;
    }
    /* Interfaces without a subnet were no finding for older versions, and must not hold up their upgrade. */
    if (call->daemon->names_interfaces || subnets == LINKS_MAX_FORMAT_5) {
        api_add_problem(call, "interfaces", CLUSTER_OLD_LINK_LIMIT_ADVICE,
                        "only %d interfaces of this node can carry VIPs while the cluster uses format %u", LINKS_MAX_FORMAT_5, call->table->format);
    }
}

#define ROOM_LEAST ((uint64_t)16 << 20) /* bytes; a node's data takes some 14 MiB */
#define ROOM_ENOUGH ((uint64_t)256 << 20)

/* A full disk ends the daemon. Less than a twentieth of it is little, within these two. */
static void check_room(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;
    uint64_t left = daemon->free_bytes;

    if (daemon->data != NULL && (left < ROOM_LEAST || (left < ROOM_ENOUGH && left < daemon->disk_bytes / 20))) {
        api_add_finding(call, api_format(call, "the disk is almost full: %ju MB are left for %s", left >> 20, daemon->data),
                        &(struct finding){
                            .check = "room",
                            .effect = "without room for its log vipd ends",
                            .command = api_format(call, "df -h %s", daemon->data),
                        });
    } else if (daemon->data != NULL) {
        api_add_ok_finding(call, "room", "the disk has room for %s", daemon->data);
    }
}

/* A change of the key that was begun and not finished. */
static void check_keys(const struct api_call *call)
{
    if (call->daemon->n_keys > 1) {
        api_add_problem(call, "key", "vipctl key list shows who uses which; vipctl key rotate finishes the change, then take the old key out of key-file on every node",
                        "this node accepts two keys of the cluster");
    } else {
        api_add_ok_finding(call, "key", "this node accepts one key of the cluster");
    }
}

/* Whether what VIPs want of their connections can be done here. */
static void check_connections(const struct api_call *call)
{
    FOR_VIPS(slot, vip, call->table) {
        if (vip->settings.no_reset) {
            continue;
        }
        if (call->daemon->no_reset == NULL) {
            api_add_ok_finding(call, "connections", "connections of a VIP that moves away as planned are reset");
        } else {
            api_add_problem(call, "connections",
                            api_format(call, "modprobe tcp_diag, then restart vipd; or a kernel with CONFIG_INET_DIAG_DESTROY; or vipctl vip set %s "
                                             "--reset-connections no", vip->name),
                            "connections of a VIP that moves away cannot be reset here (%s): their clients hang until they time out", call->daemon->no_reset);
        }
        return;
    }
}

/* {name: the last output} of the health checks that fail here. */
static struct value *failing_checks(const struct api_call *call)
{
    struct value *failing = value_map(call->arena);

    for (int slot = 0; slot < CHECKS_MAX && call->daemon->checks != NULL; slot++) {
        if (call->daemon->checks[slot].runs && core_own_check(call->core, slot) == DAMPING_FAILS) {
            value_put_string(call->arena, failing, call->table->checks[slot].spec.name, call->daemon->checks[slot].detail);
        }
    }
    return failing;
}

struct value *api_own_report(const struct api_view *view, struct value_arena *arena)
{
    struct api_call call = API_INTERNAL_CALL(view, arena);
    struct value *rows = value_array(arena);

    call.findings = &(struct findings){ .receiver = NULL };
    if (view->table->cluster_id != 0) {
        check_majority(&call);
    }
    check_host(&call);
    check_fence(&call);
    check_room(&call);
    check_keys(&call);
    check_links(&call);
    api_add_hook_findings(&call);
    check_connections(&call);
    api_move_findings_to_rows(&call, false, rows);
    api_move_findings_to_rows(&call, true, rows);
    return value_row(arena, "rows %p, checks %p", rows, failing_checks(&call));
}

const struct value *api_get_node_report(const struct api_call *call, int node)
{
    const struct api_daemon *daemon = call->daemon;

    if (node == table_node_by_name(call->table, daemon->node)) {
        return api_own_report(call->view, call->arena);
    }
    return node == SLOT_NONE || daemon->report == NULL || !call->table->nodes[node].used ? NULL : daemon->report(daemon->reports_ud, node);
}
