#include "ownership/holder/damping.h"

#include "base/backoff.h"

static const struct backoff FLAPPING = {DAMPING_FREE, DAMPING_WINDOW_MS, DAMPING_HOLD_MS, DAMPING_HOLD_MS << DAMPING_DOUBLINGS_MAX};

int64_t damping_hold_ms(const struct damping *damping)
{
    uint32_t ms = backoff_delay_ms(FLAPPING, damping->n_fails);
    return damping->verdict == DAMPING_FAILS && ms ? damping->failed_ms + ms : 0;
}

bool damping_result(struct damping *damping, bool passed, uint8_t fall, uint8_t rise, int64_t now_ms)
{
    if (passed != damping->last) {
        damping->row = 0;
        damping->last = passed;
    }
    if (damping->row < UINT8_MAX) {
        damping->row++;
    }
    if (damping->row < (passed ? rise : fall)) {
        return false;
    }
    damping->has_recovered = passed && now_ms < damping_hold_ms(damping);
    if (damping->verdict == (passed ? DAMPING_PASSES : DAMPING_FAILS)) {
        return false;
    }
    if (!passed) {
        damping->n_fails = backoff_count_failure(FLAPPING, damping->n_fails, (uint64_t)(now_ms - damping->failed_ms));
        damping->failed_ms = now_ms;
        damping->verdict = DAMPING_FAILS;
        return true;
    }
    if (damping->has_recovered) {
        return false;
    }
    damping->verdict = DAMPING_PASSES;
    return true;
}

bool damping_add_role_answer(struct damping *damping, enum role_answer answer, uint8_t fall, uint8_t rise, int64_t now_ms)
{
    if (answer != ROLE_ANSWER_DOWN) {
        damping->n_down = 0;
    } else if (damping->n_down < UINT8_MAX) {
        damping->n_down++;
    }
    if (answer == ROLE_ANSWER_REPLICA) {
        damping->failure = ROLE_ANSWER_REPLICA;
        fall = 1;
    } else if (answer == ROLE_ANSWER_DOWN && (damping->n_down >= fall || damping_fails_with(damping, ROLE_ANSWER_DOWN))) {
        damping->failure = ROLE_ANSWER_DOWN;
    } else {
        damping->failure = ROLE_ANSWER_UNKNOWN;
    }
    return damping_result(damping, answer == ROLE_ANSWER_PRIMARY, fall, rise, now_ms);
}

bool damping_fails_with(const struct damping *damping, enum role_answer answer)
{
    return damping->verdict == DAMPING_FAILS && damping->failure == answer;
}
