/* Stable texts of the table's enumerations: JSON and scripts rely on them. */

#include "base/buffer.h"
#include "table/table.h"

const char *reason_text(enum reason reason)
{
    switch (reason) {
    case REASON_NEW:
        return "new";
    case REASON_CRASH:
        return "crash";
    case REASON_DRAIN:
        return "drain";
    case REASON_MANUAL:
        return "manual";
    case REASON_REBALANCE:
        return "rebalance";
    case REASON_DISABLED:
        return "disabled";
    case REASON_DELETED:
        return "deleted";
    case REASON_HEALTH:
        return "health";
    case REASON_PREFER:
        return "prefer";
    case REASON_RETURN:
        return "return";
    }
    return "unknown";
}

const char *hook_point_text(enum hook_point point)
{
    switch (point) {
    case HOOK_BEFORE_TAKE:
        return "before-take";
    case HOOK_AFTER_TAKE:
        return "after-take";
    case HOOK_BEFORE_RELEASE:
        return "before-release";
    case HOOK_AFTER_RELEASE:
        return "after-release";
    case HOOK_ATTACH:
        return "attach";
    case HOOK_VERIFY:
        return "verify";
    }
    return "unknown";
}

const char *node_status_text(enum node_status status)
{
    switch (status) {
    case NODE_CLEARED:
        return "cleared";
    case NODE_ADMITTED:
        return "admitted";
    case NODE_FENCED:
        return "fenced";
    }
    return "unknown";
}

const char *node_role_text(enum node_role role)
{
    switch (role) {
    case ROLE_VOTER:
        return "voter";
    case ROLE_STANDBY:
        return "standby";
    case ROLE_SPARE:
        return "spare";
    }
    return "unknown";
}

const char *node_wish_text(enum node_wish wish)
{
    switch (wish) {
    case WISH_AUTO:
        return "auto";
    case WISH_VOTER:
        return "voter";
    case WISH_SPARE:
        return "spare";
    }
    return "unknown";
}

const char *conflict_kind_text(enum conflict_kind kind)
{
    switch (kind) {
    case CONFLICT_NONE:
        return "none";
    case CONFLICT_TAKEN:
        return "taken";
    case CONFLICT_DEFENDED:
        return "defended";
    case CONFLICT_YIELDED:
        return "yielded";
    }
    return "unknown";
}

const char *check_kind_text(enum check_kind kind)
{
    switch (kind) {
    case CHECK_HTTP:
        return "http";
    case CHECK_TCP:
        return "tcp";
    case CHECK_EXEC:
        return "exec";
    case CHECK_PROCESS:
        return "process";
    case CHECK_FILE:
        return "file";
    case CHECK_PING:
        return "ping";
    case CHECK_UNIT:
        return "unit";
    case CHECK_DNS:
        return "dns";
    case CHECK_HTTPS:
        return "https";
    case CHECK_PORT:
        return "port";
    }
    return "unknown";
}

const char *step_state_text(enum step_state state)
{
    switch (state) {
    case STEP_WAITING:
        return "waiting";
    case STEP_DRAINING:
        return "draining";
    case STEP_DRAINED:
        return "drained";
    case STEP_RUNNING:
        return "running";
    case STEP_RETURNING:
        return "returning";
    case STEP_DONE:
        return "done";
    case STEP_FAILED:
        return "failed";
    case STEP_SKIPPED:
        return "skipped";
    }
    return "unknown";
}

const char *maintenance_state_text(enum maintenance_state state)
{
    switch (state) {
    case MAINTENANCE_NONE:
        return "none";
    case MAINTENANCE_RUNNING:
        return "running";
    case MAINTENANCE_PAUSED:
        return "paused";
    case MAINTENANCE_STOPPED:
        return "stopped";
    case MAINTENANCE_DONE:
        return "done";
    case MAINTENANCE_ABORTED:
        return "aborted";
    }
    return "unknown";
}

const char *mac_format(const uint8_t mac[MAC_SIZE], char ret[MAC_TEXT_SIZE])
{
    return text_format(ret, MAC_TEXT_SIZE, "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3], mac[4], mac[5]);
}
