/* Reads the self-diagnostics of vipd 0.6 and earlier. A new problem needs nothing here. */

#include "api/problems/older_reports.h"

#include "base/base.h"

static const struct
{
    const char *category;
    enum problem_cause cause;
} CAUSES[] = {
    {"quorum", PROBLEM_NO_QUORUM},
    {"node", PROBLEM_UDP_BLOCKED},
    {"address", PROBLEM_LISTEN_ADDRESS},
    {"interfaces", PROBLEM_INTERFACE_UNUSABLE},
    {"intruder", PROBLEM_ADDRESS_ADDED_EXTERNALLY},
    {"rules", PROBLEM_RULE_MISSING},
    {"services", PROBLEM_SERVICES_UNAVAILABLE},
    {"fence", PROBLEM_PACKET_FENCE},
    {"room", PROBLEM_DISK_FULL},
    {"key", PROBLEM_KEY_ROTATION_UNFINISHED},
    {"connections", PROBLEM_RESET_UNSUPPORTED},
    {"hooks", PROBLEM_HOOK_FAILING},
    {"secrets", PROBLEM_SECRET_EXPOSED},
    {"units", PROBLEM_UNIT_MISCONFIGURED},
    {"arbiter", PROBLEM_ARBITER_UNUSABLE},
};

enum problem_cause api_get_cause_of_older_report(const struct value *row)
{
    if (value_get_bool(row, "ok", false)) {
        return PROBLEM_OK;
    }
    FOR_FIRST(known, CAUSES, LENGTH(CAUSES)) {
        if (streq(known->category, value_get_string(row, "check", ""))) {
            return known->cause;
        }
    }
    return PROBLEM_OTHER;
}
