/* Each operation of the control protocol, in one row: its name, where it is answered (see api.h), and by which function. Those
 * without one are answered by the daemon: it waits, or asks another node. */

#include "api/private.h"

static const struct api_operation operations[] = {
    { "status", API_READ, .answer = api_status },
    { "vip.list", API_READ, .answer = api_vip_list },
    { "vip.show", API_READ, .answer = api_vip_show },
    { "node.list", API_READ, .answer = api_node_list },
    { "node.show", API_READ, .answer = api_node_show },
    { "history", API_READ, .answer = api_history },
    { "leader", API_READ, .answer = api_leader },
    { "explain", API_READ, .answer = api_explain },
    { "plan", API_READ, .answer = api_plan },
    { "settings", API_READ, .answer = api_settings },
    { "bgp", API_READ, .answer = api_bgp },
    { "diff", API_READ, .answer = api_diff },
    { "export", API_READ, .answer = api_export },
    { "revisions", API_READ, .answer = api_revisions },
    { "daemon", API_OWN, .answer = api_own },
    { "metrics", API_OWN, .answer = api_metrics },
    { "doctor", API_READ, .answer = api_doctor },
    { "version", API_OWN, .answer = api_version },
    { "wait", API_WAIT, .answer = api_wait },
    { "events", API_EVENTS, .answer = api_events },
    { "vip.announce", .kind = API_HOLDER },
    { "vip.add", API_CHANGE, .translate = api_vip_add },
    { "vip.set", API_CHANGE, .translate = api_vip_set },
    { "vip.del", API_CHANGE, .translate = api_vip_del },
    { "vip.move", API_CHANGE, .translate = api_vip_move },
    { "vip.enable", API_CHANGE, .translate = api_vip_able },
    { "vip.disable", API_CHANGE, .translate = api_vip_able },
    { "drain", API_CHANGE, .translate = api_drain },
    { "undrain", API_CHANGE, .translate = api_drain },
    { "settings.set", API_CHANGE, .translate = api_settings_set },
    { "rebalance", API_CHANGE, .translate = api_rebalance },
    { "apply", API_CHANGE, .translate = api_apply },
    { "rollback", API_CHANGE, .translate = api_apply },
    { "node.add", API_CHANGE, .translate = api_node_add },
    { "node.set", API_CHANGE, .translate = api_node_set },
    { "node.remove", API_CHANGE, .translate = api_node_remove },
#if VIPD_PRETEND_FORMAT
    { "mark", API_CHANGE, .translate = api_mark },
#endif
    { "group.list", API_READ, .answer = api_group_list },
    { "group.show", API_READ, .answer = api_group_show },
    { "check.list", API_READ, .answer = api_object_list },
    { "check.show", API_READ, .answer = api_object_show },
    { "check.own", API_OWN, .answer = api_check_own },
    { "hook.own", API_OWN, .answer = api_hook_own },
    { "check.add", API_CHANGE, .translate = api_object_add },
    { "check.set", API_CHANGE, .translate = api_object_set },
    { "check.del", API_CHANGE, .translate = api_object_del },
    { "service.list", API_READ, .answer = api_object_list },
    { "service.show", API_READ, .answer = api_object_show },
    { "service.report", .kind = API_REPORT },
    { "service.add", API_CHANGE, .translate = api_object_add },
    { "service.set", API_CHANGE, .translate = api_object_set },
    { "service.del", API_CHANGE, .translate = api_object_del },
    { "service.drain", API_CHANGE, .translate = api_service_drain },
    { "service.undrain", API_CHANGE, .translate = api_service_drain },
    { "notify.list", API_READ, .answer = api_object_list },
    { "notify.show", API_READ, .answer = api_object_show },
    { "notify.report", .kind = API_REPORT },
    { "node.report", .kind = API_REPORT },
    { "notify.add", API_CHANGE, .translate = api_object_add },
    { "notify.set", API_CHANGE, .translate = api_object_set },
    { "notify.del", API_CHANGE, .translate = api_object_del },
    { "notify.test", API_CHANGE, .translate = api_notify_test },
    { "maintenance.plan", API_READ, .answer = api_maintenance_plan },
    { "maintenance.show", API_READ, .answer = api_maintenance_row },
    { "maintenance.begin", API_CHANGE, .translate = api_maintenance_begin },
    { "maintenance.claim", API_CHANGE, .translate = api_maintenance_change },
    { "maintenance.beat", API_CHANGE, .translate = api_maintenance_change },
    { "maintenance.end", API_CHANGE, .translate = api_maintenance_change },
    { "maintenance.pause", API_CHANGE, .translate = api_maintenance_change },
    { "maintenance.resume", API_CHANGE, .translate = api_maintenance_change },
    { "maintenance.abort", API_CHANGE, .translate = api_maintenance_change },
    { "leader.transfer", .kind = API_DAEMON },
    { "invite", .kind = API_NODE },
    { "key.show", .kind = API_NODE },
    { "key.accept", .kind = API_NODE },
    { "key.use", .kind = API_NODE },
    { "key.renew", .kind = API_NODE },
    { "key.drop", .kind = API_NODE },
};

const struct api_operation *api_operation(const char *op)
{
    FOR_ALL(operation, operations) {
        if (streq(operation->op, op)) {
            return operation;
        }
    }
    return NULL;
}

enum api_kind api_kind(const char *op)
{
    const struct api_operation *operation = api_operation(op);
    return operation != NULL ? operation->kind : API_UNKNOWN;
}
