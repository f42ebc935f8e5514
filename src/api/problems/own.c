/*
 * The diagnostics that a node runs on itself.
 *
 * They cover what only this node can know: its kernel, its files and its runs of health checks. The node
 * sends the results to the leader.
 */

#include "api/problems/own.h"

#include "api/api.h"
#include "api/problems/finding.h"
#include "api/problems/hook.h"
#include "api/problems/keeping_report.h"
#include "api/problems/own_fence.h"
#include "api/problems/own_network.h"
#include "api/problems/own_quorum.h"
#include "api/problems/service_limits.h"
#include "api/request/call.h"
#include "ownership/core.h"
#include "wire/value.h"

/*
 * Less free disk space than FREE_DISK_MIN_BYTES is always a problem; a node's data takes about 14 MiB. Less
 * than FREE_DISK_AMPLE_BYTES is a problem if it is also less than a twentieth of the disk.
 */
#define FREE_DISK_MIN_BYTES ((uint64_t)16 << 20)
#define FREE_DISK_AMPLE_BYTES ((uint64_t)256 << 20)

/* Adds a finding about the free space for the data directory. The daemon exits when its disk is full. */
static void diagnose_disk_space(const struct api_call *call)
{
    const struct api_daemon *daemon = call->daemon;
    uint64_t free_bytes = daemon->free_bytes;

    if (daemon->data == NULL) {
        return;
    }

    if (free_bytes < FREE_DISK_MIN_BYTES ||
        (free_bytes < FREE_DISK_AMPLE_BYTES && free_bytes < daemon->disk_bytes / 20)) {
        api_add_finding(call,
                        api_format(call, "the disk is almost full: %ju MB are left for %s", free_bytes >> 20,
                                   daemon->data),
                        &(struct finding){
                            .cause = PROBLEM_DISK_FULL,
                            .effect = "vipd exits if it cannot write its data",
                            .command = api_format(call, "df -h %s", daemon->data),
                        });
    } else {
        api_add_ok_finding(call, CATEGORY_ROOM, "the disk has enough free space for %s", daemon->data);
    }
}

/* Adds a problem if a rotation of the cluster's key was started and not finished. */
static void diagnose_unfinished_key_rotation(const struct api_call *call)
{
    if (call->daemon->n_keys > 1) {
        api_add_problem(call, PROBLEM_KEY_ROTATION_UNFINISHED,
                        "vipctl key list shows which key each node uses; finish the rotation with vipctl key "
                        "rotate, then remove the old key from the key file on every node",
                        "this node accepts two cluster keys");
    } else {
        api_add_ok_finding(call, CATEGORY_KEY, "this node accepts one cluster key");
    }
}

/*
 * If any VIP is configured to reset its connections on a planned move, adds a diagnostic result that says
 * whether this node is able to reset connections.
 */
static void diagnose_connection_reset_support(const struct api_call *call)
{
    FOR_VIPS(slot, vip, call->table) {
        if (vip->settings.no_reset) {
            continue;
        }
        if (call->daemon->no_reset == NULL) {
            api_add_ok_finding(call, CATEGORY_CONNECTIONS,
                               "this node can reset a VIP's connections in a planned move");
        } else {
            api_add_problem(call, PROBLEM_RESET_UNSUPPORTED,
                            api_format(call,
                                       "run modprobe tcp_diag and restart vipd, use a kernel with "
                                       "CONFIG_INET_DIAG_DESTROY, or run vipctl vip set %s "
                                       "--reset-connections no",
                                       vip->name),
                            "this node cannot reset a VIP's connections in a planned move (%s), so clients "
                            "hang until they time out",
                            call->daemon->no_reset);
        }
        return;
    }
}

/* Returns a map from the name of each health check that fails on this node to the check's last output. */
static struct value *collect_failing_check_outputs(const struct api_call *call)
{
    struct value *failing = value_map(call->arena);

    if (call->daemon->checks == NULL) {
        return failing;
    }

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        bool fails = call->daemon->checks[slot].runs && core_own_check(call->core, slot) == DAMPING_FAILS;
        if (fails || has_bit(call->daemon->units.failed_checks, slot)) {
            const struct api_check *check = &call->daemon->checks[slot];
            const char *output = check->detail;

            if (fails && check->passed) {
                output = "its last run passed, but it has not passed for long enough yet";
            }
            value_put_string(call->arena, failing, call->table->checks[slot].spec.name, output);
        }
    }
    return failing;
}

static uint64_t get_own_unrunnable_checks(const struct api_daemon *daemon)
{
    uint64_t checks = 0;

    for (int slot = 0; daemon->checks != NULL && slot < CHECKS_MAX; slot++) {
        checks |= (uint64_t)daemon->checks[slot].cannot_run << slot;
    }
    return checks;
}

uint64_t api_get_unrunnable_checks(const struct api_view *view, int node)
{
    const struct api_daemon *daemon = view->daemon;
    uint64_t checks = 0;

    if (view->table->nodes[node].id == daemon->id) {
        return get_own_unrunnable_checks(daemon);
    }
    if (daemon->report == NULL) {
        return 0;
    }
    FOR_ITEMS(name, value_get(daemon->report(daemon->reports_ud, node), "unrunnable")) {
        int slot = table_check_by_name(view->table, value_as_string(name, ""));

        if (slot != SLOT_NONE) {
            checks |= UINT64_C(1) << slot;
        }
    }
    return checks;
}

/* Adds a problem for each check that cannot run here, and returns their names. A role check has no other sign
 * of that, because it fails on a replica anyway. */
static struct value *diagnose_unrunnable_checks(const struct api_call *call)
{
    struct value *names = value_array(call->arena);

    FOR_BITS(slot, get_own_unrunnable_checks(call->daemon)) {
        const char *name = call->table->checks[slot].spec.name;

        value_say(call->arena, names, "%s", name);
        api_add_problem(call, PROBLEM_CHECK_CANNOT_RUN,
                        "install the program in checks-dir, with the commands that it uses; it must be "
                        "executable, owned by root and writable only by root",
                        "check %s cannot run here, so it never passes: %s", name,
                        call->daemon->checks[slot].detail);
    }
    return names;
}

struct value *api_own_report(const struct api_view *view, struct value_arena *arena)
{
    struct api_call call = API_INTERNAL_CALL(view, arena);
    struct value *rows = value_array(arena);

    call.findings = &(struct findings){0};
    if (view->table->cluster_id != 0) {
        api_diagnose_lost_quorum(&call);
    }
    api_diagnose_host_network(&call);
    api_diagnose_service_limits(&call);
    api_diagnose_packet_fence(&call);
    api_diagnose_unclosed_ports(&call);
    api_diagnose_dropped_vip_packets(&call);
    api_diagnose_arp_limit(&call);
    diagnose_disk_space(&call);
    diagnose_unfinished_key_rotation(&call);
    api_diagnose_interfaces(&call);
    api_add_hook_findings(&call);
    api_add_own_unit_findings(&call);
    api_add_arbiter_finding(&call);
    diagnose_connection_reset_support(&call);
    api_diagnose_keeping(&call);
    struct value *unrunnable = diagnose_unrunnable_checks(&call);
    api_append_finding_rows(&call, api_take_findings(&call, false), rows);
    api_append_finding_rows(&call, api_take_findings(&call, true), rows);

    struct value *report = value_row(arena, "rows %p, checks %p, unrunnable %p", rows,
                                     collect_failing_check_outputs(&call), unrunnable);
    api_put_own_arbiter_trial(&call, report);
    return report;
}

const struct value *api_get_node_self_diagnostics(const struct api_call *call, int node)
{
    const struct api_daemon *daemon = call->daemon;

    if (node == table_node_by_name(call->table, daemon->node)) {
        return api_own_report(call->view, call->arena);
    }
    if (node == SLOT_NONE || daemon->report == NULL || !call->table->nodes[node].used) {
        return NULL;
    }

    return daemon->report(daemon->reports_ud, node);
}
