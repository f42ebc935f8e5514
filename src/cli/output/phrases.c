/* Translates the codes of replies into the short phrases that tables for people show. */

#include "cli/output/phrases.h"

#include "base/buffer.h"

struct phrase
{
    const char *code;
    const char *text;
};

/* The web page has the same phrases in web/page/text.js. Codes that are plain words need no row. */
static const struct phrase MOVE_REASONS[] = {
    {"crash", "node failed"},    {"drain", "node drained or stopped"}, {"manual", "moved manually"},
    {"rebalance", "rebalanced"}, {"health", "check or link failed"},   {"prefer", "placement rule"},
    {"return", "returned"},
};

/* These causes make the reason "health" more precise. */
static const struct phrase MOVE_FAULTS[] = {
    {"check-failed", "check failed"},
    {"clients-refused", "server stopped"},
    {"clients-unanswered", "clients unanswered"},
    {"role-lost", "role lost"},
    {"interface-failed", "interface failed"},
    {"link-flapping", "interface flapping"},
    {"bgp-session-lost", "BGP session lost"},
    {"unit-failed", "unit failed"},
    {"address-refused", "address refused"},
    {"vip-unreachable", "VIP unreachable"},
    {"no-packet-fence", "no packet fence"},
    {"cannot-forward-services", "no load balancer"},
};

static const struct phrase EVENT_KINDS[] = {
    {"found", "cluster created"},
    {"recover", "cluster recovered"},
    {"takeover", "takeover"},
    {"split-brain", "split brain"},
    {"changes-saved", "changes saved in a file"},
    {"settings", "settings changed"},
    {"apply", "document applied"},
    {"rebalance", "rebalance"},
    {"timing", "timing changed"},
    {"format", "new data format"},
    {"vip-add", "VIP added"},
    {"vip-set", "VIP changed"},
    {"vip-delete", "VIP deleted"},
    {"move", "move"},
    {"outage", "outage"},
    {"refused", "address refused"},
    {"accepted", "address accepted"},
    {"repaired", "routing repaired"},
    {"unit-fails", "unit failed"},
    {"unit-runs", "unit recovered"},
    {"not-serving", "not serving"},
    {"not-serving-end", "outage ended"},
    {"unreached", "VIP unreachable"},
    {"reached", "VIP reachable"},
    {"conflict-taken", "address in use"},
    {"conflict-defended", "address defended"},
    {"conflict-yielded", "address yielded"},
    {"conflict-end", "conflict resolved"},
    {"undo", "undo started"},
    {"undo-failed", "undo failed"},
    {"node-add", "node added"},
    {"node-set", "node changed"},
    {"node-remove", "removal started"},
    {"node-gone", "node removed"},
    {"voter", "became voter"},
    {"no-voter", "no longer voter"},
    {"leader", "became leader"},
    {"fence", "lease withdrawn"},
    {"clear", "lease expired"},
    {"admit", "node in service"},
    {"drain", "node drained"},
    {"undrain", "node undrained"},
    {"leave", "node stopping"},
    {"return", "node restarted"},
    {"links", "links changed"},
    {"fence-refused", "no packet fence"},
    {"fence-loaded", "packet fence OK"},
    {"services-refused", "no load balancer"},
    {"services-accepted", "load balancer OK"},
    {"service-add", "service added"},
    {"service-set", "service changed"},
    {"service-delete", "service deleted"},
    {"service-drain", "backend drained"},
    {"service-undrain", "backend undrained"},
    {"backend-fails", "backend down"},
    {"backend-passes", "backend up"},
    {"backend-role", "backend has role"},
    {"service-down", "service down"},
    {"service-up", "service up"},
    {"service-split", "role duplicated"},
    {"service-split-end", "duplicate resolved"},
    {"check-set", "check saved"},
    {"check-delete", "check deleted"},
    {"check-fails", "check failed"},
    {"check-passes", "check passed"},
    {"role-gained", "role gained"},
    {"role-lost", "role lost"},
    {"role-missing", "role missing"},
    {"role-missing-end", "role restored"},
    {"role-split", "role duplicated"},
    {"role-split-end", "duplicate resolved"},
    {"role-unbarred", "bar ended"},
    {"vip-pause", "VIP paused"},
    {"vip-resume", "VIP resumed"},
    {"notify-add", "notification added"},
    {"notify-set", "notification changed"},
    {"notify-delete", "notification deleted"},
    {"notify-test", "test message"},
    {"notify-lost", "message lost"},
    {"maintenance", "maintenance started"},
    {"maintenance-drained", "node drained"},
    {"maintenance-command", "command finished"},
    {"maintenance-node", "node in service"},
    {"maintenance-failed", "maintenance failed"},
    {"maintenance-pause", "maintenance paused"},
    {"maintenance-resume", "maintenance resumed"},
    {"maintenance-abort", "maintenance aborted"},
    {"maintenance-end", "maintenance finished"},
};

static const struct phrase CONFLICT_OUTCOMES[] = {
    {"taken", "already has the address"},
    {"defended", "announces the address, which vipd defends"},
    {"yielded", "announces the address, which vipd has released"},
};

static const char *find_phrase(const struct phrase *phrases, size_t n_phrases, const char *code)
{
    for (size_t i = 0; i < n_phrases; i++) {
        if (streq(phrases[i].code, code)) {
            return phrases[i].text;
        }
    }
    return code;
}

const char *phrase_for_move_reason(const struct vipd_value *row)
{
    FOR_ALL(fault, MOVE_FAULTS) {
        if (has_text(row, "reason", "health") && has_text(row, "cause", fault->code)) {
            return fault->text;
        }
    }
    return find_phrase(MOVE_REASONS, countof(MOVE_REASONS), get_text(row, "reason"));
}

const char *phrase_for_event_kind(const struct vipd_value *event)
{
    return find_phrase(EVENT_KINDS, countof(EVENT_KINDS), get_text(event, "kind"));
}

const char *phrase_for_conflict_outcome(const struct vipd_value *conflict)
{
    return find_phrase(CONFLICT_OUTCOMES, countof(CONFLICT_OUTCOMES), get_text(conflict, "outcome"));
}

const char *phrase_for_clients(const struct vipd_value *vip, char buf[TEXT_SIZE])
{
    struct buffer out = buffer_from_array(buf, TEXT_SIZE);

    FOR_EACH(port, vipd_get(vip, "clients")) {
        buffer_print(&out, "%s%ju/%s: %ju of %ju", out.used > 0 ? ", " : "", get_uint(port, "port"),
                     get_text(port, "protocol"), get_uint(port, "recent_answers"),
                     get_uint(port, "recent_attempts"));
    }
    if (out.used == 0) {
        return NULL;
    }
    buffer_append(&out, " answered");
    return buf;
}
