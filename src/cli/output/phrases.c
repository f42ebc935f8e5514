/* Translates the codes of replies into the short phrases that tables for people show. */

#include "cli/output/phrases.h"

#include "base/buffer.h"
#include "base/event_kind.h"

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
    const char *word = get_text(event, "kind");

    FOR_FIRST(kind, EVENT_KINDS, HISTORY_KINDS_N) {
        if (streq(kind->word, word)) {
            return kind->phrase;
        }
    }
    return word;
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
