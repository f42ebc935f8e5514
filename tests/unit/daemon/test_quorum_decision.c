/* Tests which messages a node sends to a receiver about its quorum. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/notify/quorum_decision.h"

/* Each character of a story stands for one second. */
struct decision_case
{
    const char *name;
    enum severity min_severity;
    const char
        *story; /* a digit is the set of the VIPs in doubt, `q` a quorum, and `?` an unconfirmed loss */
    const char *messages; /* `w` is a warning, `P` a page, and `r` a resolution */
};

/* clang-format off */
static const struct decision_case CASES[] = {
    {"all VIPs are served", SEVERITY_WARNING,
     "?000qq",
     ".w..r."},
    {"a pager gets no warning", SEVERITY_CRITICAL,
     "0011",
     "..P."},
    {"a page follows a warning, and further VIPs share one update", SEVERITY_WARNING,
     "0113377777777",
     "wP.........P."},
    {"a VIP that flaps is no news", SEVERITY_WARNING,
     "10101",
     "P...."},
    {"each outage has a page", SEVERITY_CRITICAL,
     "100000001",
     "P.....r.P"},
    {"a short recovery resolves nothing", SEVERITY_WARNING,
     "1000001000",
     "P........."},
    {"a page lasts until the leader has had time for its own", SEVERITY_WARNING,
     "1qqqqqqqqqq",
     "P........r."},
    {"an open page covers the next loss", SEVERITY_WARNING,
     "1qq?1",
     "P...."},
    {"a recovery counts anew in the next loss", SEVERITY_WARNING,
     "1000q000000",
     "P.........r"},
};
/* clang-format on */

static void play_second(struct quorum_loss *loss, char step, uint64_t now_ms)
{
    if (step != 'q') {
        loss->quorum_ms = 0;
    } else if (loss->quorum_ms == 0) {
        loss->quorum_ms = now_ms;
    }
    if (step == 'q' || step == '?') {
        loss->is_confirmed = false;
        return;
    }
    const uint64_t vips[VIPS_MAX / 64] = {[VIPS_MAX / 64 - 1] = (uint64_t)(step - '0')};
    quorum_loss_confirm(loss, vips, now_ms);
}

static void test_messages(void **state)
{
    FOR_ALL(row, CASES) {
        struct quorum_loss loss = {};
        struct quorum_messages open = {};
        enum quorum_action last = QUORUM_SEND_NOTHING;
        uint32_t n_reported = 0;
        char messages[16] = "";

        print_message("%s\n", row->name);
        for (size_t i = 0; row->story[i] != '\0'; i++) {
            uint64_t now_ms = (i + 1) * 1000;

            play_second(&loss, row->story[i], now_ms);
            enum quorum_action action = quorum_decide(&loss, open, row->min_severity, now_ms);
            if (action == QUORUM_SEND_NOTHING || (action == last && n_reported == loss.n_reported)) {
                messages[i] = '.';
                continue;
            }
            messages[i] = ".wPr"[action];
            last = action;
            n_reported = loss.n_reported;
            open.has_warned =
                action != QUORUM_SEND_RESOLUTION && (open.has_warned || action == QUORUM_SEND_WARNING);
            open.has_paged = action == QUORUM_SEND_PAGE;
        }
        assert_string_equal(messages, row->messages);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_messages),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
