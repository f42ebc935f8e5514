/* Decides when this node pings its gateways, and what their silence means. See gateway_watch.h. */

#include "daemon/reach/gateway_watch.h"

#include "base/base.h"

/* These are the times between two requests. */
constexpr unsigned SUSPICIOUS_TICKS = 5;
constexpr unsigned REST_TICKS = 11;
constexpr unsigned SPARING_TICKS = 25; /* The gateways have never replied, or limit their replies. */

/* So many missed requests are a silence. Six outlast a limit of one reply a second. */
constexpr unsigned SILENCE_MISSES = 6;
constexpr unsigned SILENCE_MISSES_WITH_SYMPTOM = 3;
constexpr unsigned SILENCE_MISSES_WITH_LIMIT = 24;
/* The other nodes get this long to try their own gateways, and to report the result. */
constexpr unsigned COMPARISON_TICKS = 4;
/* So many requests are repeated in the next tick, which lasts until the comparison has ended. */
constexpr unsigned RETRIES_MAX = SILENCE_MISSES + COMPARISON_TICKS + 2;

constexpr uint8_t COMPARED_REQUESTS = 2; /* A limit that others use up passes no two in successive ticks. */
/* These give an owner the time to notice its gateway's return. */
constexpr uint8_t OWED_REPLIES = 3 * COMPARED_REQUESTS;
constexpr unsigned LIMIT_MISSES_MIN = 2; /* A single miss may be an ordinary loss. */
constexpr uint8_t LIMITED_REPLIES = 6;

static uint8_t increment(uint8_t count)
{
    return count < UINT8_MAX ? count + 1 : count;
}

/* The last request may still be answered. */
static unsigned count_misses(const struct gateway_watch *watch)
{
    return watch->n_requests > 0 ? watch->n_requests - 1u : 0;
}

static bool is_limited(const struct gateway_watch *watch)
{
    return watch->n_limited_replies > 0;
}

/* Silence counts only if the requests are known to pass. */
static bool has_missed(const struct gateway_watch *watch, unsigned n_misses)
{
    return watch->has_replied &&
           count_misses(watch) >= (is_limited(watch) ? SILENCE_MISSES_WITH_LIMIT : n_misses);
}

static bool is_silent(const struct gateway_watch *watch)
{
    return has_missed(watch, SILENCE_MISSES);
}

static void start_over(struct gateway_watch *watch, bool is_cut_off)
{
    /* A node that is cut off needs no earlier reply to know that it misses its gateways. */
    *watch = (struct gateway_watch){
        .facts = watch->facts, .n_due_requests = 1, .has_replied = is_cut_off, .is_cut_off = is_cut_off};
}

/* Both sides of a partition begin to count now, so that a gateway that fails for all isolates them together.
 */
static void handle_cluster_change(struct gateway_watch *watch, const struct gateway_facts *facts)
{
    watch->is_silence_shared = facts->is_doubt_recorded && facts->is_other_in_doubt && watch->n_requests > 0;
    watch->n_due_requests = MAX(watch->n_due_requests, 1);
    if (is_limited(watch)) {
        return;
    }
    if (is_silent(watch)) {
        watch->n_requests = SILENCE_MISSES + 1; /* The retries begin again. */
    } else if (!watch->has_other_symptom) {
        watch->n_requests = 0;
    }
    watch->has_other_symptom = true;
}

static void record_facts(struct gateway_watch *watch, const struct gateway_facts *facts)
{
    const struct gateway_facts *before = &watch->facts;
    /* A standby router may lack the default route by design, so only a holder's loss counts. */
    bool is_cut_off = facts->has_lost_uplink && (facts->is_holder || watch->is_cut_off);

    if (is_cut_off != watch->is_cut_off || (!is_cut_off && facts->n_gateways == 0)) {
        start_over(watch, is_cut_off);
    }
    if (facts->is_parted != before->is_parted || facts->has_quorum != before->has_quorum) {
        handle_cluster_change(watch, facts);
    }
    if (facts->owners_in_doubt == 0) {
        watch->n_owed_replies = 0;
    } else if ((facts->owners_in_doubt & ~before->owners_in_doubt) != 0) {
        watch->n_due_requests = COMPARED_REQUESTS;
    }
    watch->has_other_symptom |= facts->suspects_firewall;
    watch->facts = *facts;
}

static bool is_request_due(const struct gateway_watch *watch)
{
    const struct gateway_facts *facts = &watch->facts;
    bool is_unanswered = watch->n_requests > 0;
    bool is_sparing = !watch->has_replied || is_limited(watch);
    bool is_asking = facts->is_holder || !facts->has_quorum || is_unanswered || watch->n_owed_replies > 0;

    if (watch->n_due_requests > 0 || (is_unanswered && !is_sparing && watch->n_requests <= RETRIES_MAX)) {
        return true;
    }
    if (facts->suspects_firewall) {
        return watch->n_idle_ticks >= SUSPICIOUS_TICKS;
    }
    return is_asking && watch->n_idle_ticks >= (is_sparing ? SPARING_TICKS : REST_TICKS);
}

bool gateway_watch_step(struct gateway_watch *watch, const struct gateway_facts *facts)
{
    record_facts(watch, facts);
    if (facts->n_gateways == 0 && !watch->is_cut_off) {
        return false;
    }
    if (watch->has_replied && watch->n_requests > 0 && facts->owners_in_doubt != 0) {
        watch->n_owed_replies = OWED_REPLIES;
    }
    /* Without a quorum, no other node learns of the silence, and it has usually ended when the node is back.
     */
    if (is_silent(watch) && facts->is_doubt_recorded && facts->has_quorum) {
        watch->n_recorded_ticks = increment(watch->n_recorded_ticks);
    }
    watch->n_idle_ticks = increment(watch->n_idle_ticks);
    if (!is_request_due(watch)) {
        return false;
    }
    watch->n_idle_ticks = 0;
    watch->n_requests = increment(watch->n_requests);
    if (watch->n_due_requests > 0) {
        watch->n_due_requests--;
    }
    /* A gateway would still answer a request from a VIP's address. */
    return !watch->is_cut_off;
}

/* A limit shows as a short gap in the replies that nothing else explains. */
static void detect_limit(struct gateway_watch *watch)
{
    unsigned n_misses = count_misses(watch);

    if (is_limited(watch)) {
        watch->n_limited_replies = n_misses > 0 ? LIMITED_REPLIES : watch->n_limited_replies - 1;
    } else if (watch->has_replied && !watch->has_other_symptom && n_misses >= LIMIT_MISSES_MIN &&
               n_misses <= RETRIES_MAX) {
        watch->n_limited_replies = LIMITED_REPLIES;
    }
}

void gateway_watch_record_reply(struct gateway_watch *watch)
{
    if (watch->n_requests == 0 || watch->is_cut_off) {
        return; /* Another gateway has replied already, or the reply is late. */
    }
    detect_limit(watch);
    if (watch->n_owed_replies > 0) {
        watch->n_owed_replies--;
        watch->n_due_requests = watch->n_owed_replies % COMPARED_REQUESTS;
    }
    watch->n_requests = 0;
    watch->n_recorded_ticks = 0;
    watch->has_replied = true;
    watch->has_other_symptom = false;
    watch->is_silence_shared = false;
}

bool gateway_watch_is_answered(const struct gateway_watch *watch)
{
    return watch->has_replied && count_misses(watch) < (is_limited(watch) ? 1 : SILENCE_MISSES_WITH_SYMPTOM);
}

bool gateway_watch_is_isolated(const struct gateway_watch *watch)
{
    return watch->facts.is_parted && !watch->is_silence_shared &&
           has_missed(watch, watch->has_other_symptom ? SILENCE_MISSES_WITH_SYMPTOM : SILENCE_MISSES);
}

enum gateway_contact gateway_watch_get_contact(const struct gateway_watch *watch)
{
    if (watch->n_recorded_ticks > COMPARISON_TICKS) {
        return GATEWAY_CONTACT_LOST;
    }
    bool is_no_refuge =
        watch->n_owed_replies > 0 || (watch->facts.owners_in_doubt != 0 && watch->facts.has_lost_uplink);
    return is_silent(watch) || is_no_refuge ? GATEWAY_CONTACT_DOUBTFUL : GATEWAY_CONTACT_GOOD;
}
