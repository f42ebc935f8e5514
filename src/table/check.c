/* What may enter the table: names, node sets, preferences, timing, settings. */

#include <string.h>

#include "table/apply/apply.h"
#include "table/arbiter.h"
#include "table/vip/community.h"
#include "table/detail.h"
#include "table/target.h"
#include "table/timing.h"

static bool name_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '_' ||
           c == ':' || c == '-';
}

bool check_name(const struct apply *apply, const char *what, const char *name)
{
    size_t len = strnlen(name, NAME_SIZE);

    if (len > 0 && len < NAME_SIZE && name[0] != '-') {
        size_t ok = 0;

        while (ok < len && name_byte(name[ok])) {
            ok++;
        }
        if (ok == len) {
            return true;
        }
    }
    return refuse(apply, OUTCOME_INVALID, "a %s name must have 1 to 63 letters, digits, '.', '_', ':' or '-', and must not begin with '-'", what);
}

bool check_manager(const struct apply *apply, const char *manager)
{
    return manager[0] == '\0' || check_name(apply, "program", manager);
}

bool check_node(const struct apply *apply, int node)
{
    if (node >= 0 && node < NODES_MAX && apply->table->nodes[node].used) {
        return true;
    }
    return refuse(apply, OUTCOME_NOT_FOUND, "no such node");
}

bool check_node_id(const struct apply *apply, int node, uint64_t id)
{
    if (!check_node(apply, node)) {
        return false;
    }
    if (apply->table->nodes[node].id != id) {
        return refuse(apply, OUTCOME_STALE, "the node was replaced in the meantime");
    }
    return true;
}

static bool check_holder(const struct apply *apply, int node)
{
    if (!check_node(apply, node)) {
        return false;
    }
    if (apply->table->nodes[node].removing) {
        return refuse(apply, OUTCOME_CONFLICT, "node %s is being removed", apply->table->nodes[node].name);
    }
    if (apply->table->nodes[node].witness) {
        return detail_set_error(apply->outcome, OUTCOME_INVALID, ERROR_WRONG_ROLE, "node %s is a witness and cannot hold VIPs", apply->table->nodes[node].name);
    }
    return true;
}

bool check_nodes(const struct apply *apply, uint64_t nodes)
{
    FOR_BITS(node, nodes) {
        if (!check_holder(apply, node)) {
            return false;
        }
    }
    return true;
}

bool check_prefers(const struct apply *apply, const struct prefer *prefers, unsigned n)
{
    uint64_t seen = 0;

    if (n > PREFERS_MAX) {
        return refuse(apply, OUTCOME_LIMIT, "at most 8 nodes can be preferred");
    }
    FOR_FIRST(prefer, prefers, n) {
        if (!check_holder(apply, prefer->node)) {
            return false;
        }
        if (has_bit(seen, prefer->node)) {
            return refuse(apply, OUTCOME_INVALID, "node %s is listed twice as a preferred node", apply->table->nodes[prefer->node].name);
        }
        seen |= 1ull << prefer->node;
    }
    return true;
}

bool check_checks(const struct apply *apply, uint64_t checks)
{
    for (int check = 0; check < CHECKS_MAX; check++) {
        bool is_there = apply->table->checks[check].spec.name[0] != '\0' || has_bit(apply->checks_coming, check);

        if (has_bit(checks, check) && (!is_there || has_bit(apply->checks_going, check))) {
            return refuse(apply, OUTCOME_NOT_FOUND, "no such check");
        }
    }
    return true;
}

bool check_hooks(const struct apply *apply, const struct hook hooks[HOOK_POINTS_N])
{
    for (int i = 0; i < HOOK_POINTS_N; i++) {
        const struct hook *hook = &hooks[i];

        if (hook->program[0] == '\0') {
            continue;
        }
        if (strnlen(hook->program, HOOK_PROGRAM_SIZE) == HOOK_PROGRAM_SIZE || !target_is_program(hook->program)) {
            return refuse(apply, OUTCOME_INVALID, "hook %s: a program name must have 1 to 31 letters, digits, '.', '_' or '-', and must not begin with '.' or '-'",
                          hook_point_text((enum hook_point)i));
        }
        if (hook->timeout_ms < HOOK_TIMEOUT_MIN_MS || hook->timeout_ms > HOOK_TIMEOUT_MAX_MS) {
            return refuse(apply, OUTCOME_INVALID, "hook %s: the timeout must be from 10ms to 60s", hook_point_text((enum hook_point)i));
        }
    }
    return true;
}

bool check_dev(const struct apply *apply, const char *dev)
{
    static const char MESSAGE[] = "an interface name must have at most 15 printable ASCII characters, without '/' or spaces";
    size_t len = strnlen(dev, DEV_SIZE);

    if (len == DEV_SIZE) {
        return refuse(apply, OUTCOME_INVALID, "%s", MESSAGE);
    }
    for (size_t i = 0; i < len; i++) {
        if (dev[i] <= ' ' || dev[i] > '~' || dev[i] == '/') {
            return refuse(apply, OUTCOME_INVALID, "%s", MESSAGE);
        }
    }
    return true;
}

bool check_failback(const struct apply *apply, uint32_t failback)
{
    if (failback > OWN_FAILBACK_MAX) {
        return refuse(apply, OUTCOME_INVALID, "the failback delay must be at most 24h");
    }
    return true;
}

bool check_group(const struct apply *apply, const struct group *group)
{
    return check_name(apply, "group", group->name) && check_prefers(apply, group->prefers, group->n_prefers) && check_checks(apply, group->checks) &&
           check_hooks(apply, group->hooks) && check_failback(apply, group->failback);
}

bool check_timing(const struct apply *apply, const struct timing *timing)
{
    char why[192];

    if (!timing_is_valid(timing, why)) {
        return refuse(apply, OUTCOME_INVALID, "timing: %s", why);
    }
    return true;
}

bool check_settings(const struct apply *apply, const struct settings *settings)
{
    const char *wrong = NULL;

    if (settings->announce_count < 1 || settings->announce_count > 100) {
        wrong = "announce: count must be from 1 to 100";
    } else if (settings->announce_interval_ms < 10 || settings->announce_interval_ms > 60000) {
        wrong = "announce: interval must be from 10ms to 60s";
    } else if (settings->announce_refresh_ms > REFRESH_MAX_MS ||
               (settings->announce_refresh_ms != 0 && settings->announce_refresh_ms < 1000)) {
        wrong = "announce: refresh must be 0s (never), or from 1s to 24h";
    } else if (settings->announce_rate > ANNOUNCE_RATE_MAX) {
        wrong = "announce: rate must be at most 10000";
    } else if (settings->failback_ms > FAILBACK_MAX_MS) {
        wrong = "the failback delay must be at most 24h";
    } else if (settings->hold_after > 1000 || settings->hold_window_ms > HOLD_MAX_MS ||
               settings->hold_max_ms > HOLD_MAX_MS || settings->hold_first_ms > settings->hold_max_ms) {
        wrong = "hold-down: 'after' must be at most 1000, each time at most 1h, and 'first' at most 'max'";
    } else if (settings->retired.long_lease_ms > LONG_LEASE_MAX_MS) {
        wrong = "long-lease must be at most 30m";
    } else if (settings->drain_timeout_ms > DRAIN_TIMEOUT_MAX_MS) {
        wrong = "drain-timeout must be at most 24h";
    } else if (settings->unit_failure_expiry_ms > UNIT_FAILURE_EXPIRY_MAX_MS) {
        wrong = "unit-failure-expiry must be at most 24h";
    } else if (settings->unit_kill_after_ms > UNIT_KILL_AFTER_MAX_MS) {
        wrong = "unit-kill-after must be at most 5m";
    } else if (arbiter_is_named(settings) && !target_is_program(settings->arbiter)) {
        wrong = "arbiter must be auto, none, gateway, or the name of a program in hooks-dir";
    } else if (!community_list_is_valid(settings->bgp_communities)) {
        wrong = "bgp: communities must be a list like 65000:100,no-export";
    }
    if (wrong != NULL) {
        return refuse(apply, OUTCOME_INVALID, "%s", wrong);
    }
    char why[192];
    if (!timing_range_is_valid(&settings->range, why)) {
        return refuse(apply, OUTCOME_INVALID, "timing: %s", why);
    }
    if (settings->timing.interval_ms == 0) {
        return true;
    }
    return check_timing(apply, &settings->timing);
}

bool check_voting(const struct apply *apply, const struct voting *voting)
{
    const char *wrong = NULL;

    if (voting->count != 3 && voting->count != 5 && voting->count != VOTERS_MAX) {
        wrong = "count must be 3, 5 or 7";
    } else if (voting->replace_ms < 1000 || voting->replace_ms > 86400000) {
        wrong = "replace must be from 1s to 24h";
    }
    if (wrong != NULL) {
        return refuse(apply, OUTCOME_INVALID, "voters: %s", wrong);
    }
    return true;
}
