/*
 * The table of all operations of the control protocol.
 *
 * A row has the operation's name, its kind (api.h says where each kind is handled) and its handler. An
 * operation that waits or involves another node has no handler here, because the daemon itself handles it.
 */

#include "api/dispatch/operation.h"

#include "api/api.h"
#include "api/cluster/explain.h"
#include "api/cluster/maintenance.h"
#include "api/cluster/member.h"
#include "api/cluster/receiver.h"
#include "api/cluster/version.h"
#include "api/dispatch/command.h"
#include "api/dispatch/document.h"
#include "api/dispatch/object_operations.h"
#include "api/dispatch/metrics_reply.h"
#include "api/dispatch/read.h"
#include "api/dispatch/vip_many.h"
#include "api/dispatch/vip_pause.h"
#include "api/dispatch/wait.h"
#include "api/document/document.h"
#include "api/events/history.h"
#include "api/problems/hook.h"
#include "api/request/object.h"
#include "api/service/service_change.h"
#include "api/status/doctor.h"
#include "api/status/status.h"
#include "api/vip/bgp.h"
#include "api/vip/check.h"
#include "api/vip/group.h"

/* tests/layers/test_pages.py reads the rows of this table. */
/* clang-format off */
static const struct api_operation OPERATIONS[] = {
    { "status", API_READ, .read = api_show_status },
    { "vip.list", API_READ, .read = api_list_vips },
    { "vip.show", API_READ, .read = api_show_vip },
    { "node.list", API_READ, .read = api_list_nodes },
    { "node.show", API_READ, .read = api_show_node },
    { "history", API_READ, .read = api_list_history },
    { "leader", API_READ, .read = api_show_leader },
    { "explain", API_READ, .read = api_explain_object },
    { "plan", API_READ, .read = api_preview_moves },
    { "settings", API_READ, .read = api_show_settings },
    { "bgp", API_READ, .read = api_list_bgp_sessions },
    { "diff", API_READ, .read = api_diff_document },
    { "export", API_READ, .read = api_export_document },
    { "revisions", API_READ, .read = api_list_revisions },
    { "daemon", API_OWN, .read = api_show_daemon },
    { "metrics", API_OWN, .read = api_show_metrics },
    { "doctor", API_READ, .read = api_run_doctor },
    { "version", API_OWN, .read = api_show_versions },
    { "wait", API_WAIT, .read = api_show_wait_state },
    { "events", API_EVENTS, .read = api_list_events },
    { "vip.announce", .kind = API_HOLDER },
    { "vip.add", API_CHANGE, .translate = api_add_vips },
    { "vip.set", API_CHANGE, .translate = api_change_vip },
    { "vip.del", API_CHANGE, .translate = api_delete_vips },
    { "vip.move", API_CHANGE, .translate = api_move_vips },
    { "vip.enable", API_CHANGE, .translate = api_enable_or_disable_vips },
    { "vip.disable", API_CHANGE, .translate = api_enable_or_disable_vips },
    { "vip.pause", API_CHANGE, .translate = api_pause_or_resume_vips },
    { "vip.resume", API_CHANGE, .translate = api_pause_or_resume_vips },
    { "drain", API_CHANGE, .translate = api_set_node_draining },
    { "undrain", API_CHANGE, .translate = api_set_node_draining },
    { "settings.set", API_CHANGE, .translate = api_change_settings },
    { "rebalance", API_CHANGE, .translate = api_rebalance_vips },
    { "apply", API_CHANGE, .translate = api_apply_document },
    { "rollback", API_CHANGE, .translate = api_apply_document },
    { "node.add", API_CHANGE, .translate = api_add_node },
    { "node.set", API_CHANGE, .translate = api_change_node },
    { "node.remove", API_CHANGE, .translate = api_remove_node },
#if VIPD_PRETEND_FORMAT
    { "mark", API_CHANGE, .translate = api_set_test_mark },
#endif
    { "group.list", API_READ, .read = api_list_groups },
    { "group.show", API_READ, .read = api_show_group },
    { "group.set", API_CHANGE, .translate = api_change_group },
    { "check.own", API_OWN, .read = api_list_local_check_results },
    { "check.unbar", API_CHANGE, .translate = api_unbar_node },
    { "hook.own", API_OWN, .read = api_list_local_hook_runs },
    { "service.report", .kind = API_REPORT },
    { "clients.report", .kind = API_REPORT },
    { "ports.doubt", .kind = API_REPORT },
    { "ports.probe", .kind = API_REPORT },
    { "ports.probed", .kind = API_REPORT },
    { "ports.report", .kind = API_REPORT },
    { "service.drain", API_CHANGE, .translate = api_set_backend_draining },
    { "service.undrain", API_CHANGE, .translate = api_set_backend_draining },
    { "notify.report", .kind = API_REPORT },
    { "takeover.report", .kind = API_REPORT },
    { "uptime.report", .kind = API_REPORT },
    { "node.report", .kind = API_REPORT },
    { "notify.test", API_CHANGE, .translate = api_make_test_notification_command },
    { "maintenance.plan", API_READ, .read = api_plan_maintenance },
    { "maintenance.show", API_READ, .read = api_show_maintenance },
    { "maintenance.begin", API_CHANGE, .translate = api_begin_maintenance },
    { "maintenance.claim", API_CHANGE, .translate = api_change_maintenance },
    { "maintenance.beat", API_CHANGE, .translate = api_change_maintenance },
    { "maintenance.end", API_CHANGE, .translate = api_change_maintenance },
    { "maintenance.pause", API_CHANGE, .translate = api_change_maintenance },
    { "maintenance.resume", API_CHANGE, .translate = api_change_maintenance },
    { "maintenance.abort", API_CHANGE, .translate = api_change_maintenance },
    { "leader.transfer", .kind = API_DAEMON },
    { "invite", .kind = API_NODE },
    { "takeover", .kind = API_NODE },
    { "key.show", .kind = API_NODE },
    { "key.accept", .kind = API_NODE },
    { "key.offer", .kind = API_NODE },
    { "key.use", .kind = API_NODE },
    { "key.renew", .kind = API_NODE },
    { "key.drop", .kind = API_NODE },
};

/* Every plain kind of object has these operations. Their names follow the kind's command, as in "check.add". */
static const struct api_operation OBJECT_OPERATIONS[] = {
    { ".list", API_READ, .read = api_list_objects },
    { ".show", API_READ, .read = api_show_object },
    { ".add", API_CHANGE, .translate = api_add_object },
    { ".set", API_CHANGE, .translate = api_change_object },
    { ".del", API_CHANGE, .translate = api_delete_object },
};
/* clang-format on */

static const struct api_operation *find_object_operation(const char *op)
{
    enum object_kind kind;

    if (!api_get_object_type_of_op(op, &kind)) {
        return NULL;
    }
    FOR_ALL(operation, OBJECT_OPERATIONS) {
        if (streq(operation->op, op + strlen(object_get_type(kind)->command))) {
            return operation;
        }
    }
    return NULL;
}

const struct api_operation *api_find_operation(const char *op)
{
    FOR_ALL(operation, OPERATIONS) {
        if (streq(operation->op, op)) {
            return operation;
        }
    }
    return find_object_operation(op);
}

enum api_kind api_kind(const char *op)
{
    const struct api_operation *operation = api_find_operation(op);
    return operation != NULL ? operation->kind : API_UNKNOWN;
}
