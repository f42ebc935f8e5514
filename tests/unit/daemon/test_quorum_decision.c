/* Tests which messages a node without a quorum sends to a receiver. */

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
    struct quorum_receiver receiver;
    const char *doubts;   /* a digit is the set of the VIPs in doubt, and `|` begins a new loss */
    const char *messages; /* `w` is a warning, `P` a page, and `r` a resolution */
};

/* clang-format off */
static const struct decision_case CASES[] = {
    {"all VIPs are served", {0},
     "000",
     "w.."},
    {"a pager gets no warning", {.min_severity = SEVERITY_CRITICAL},
     "0011",
     "..P."},
    {"a page follows a warning, and a further VIP updates it", {0},
     "011331",
     "wP.P.."},
    {"a VIP that flaps is no news", {0},
     "10101",
     "P...."},
    {"each outage has a page", {.min_severity = SEVERITY_CRITICAL},
     "100000001",
     "P.....r.P"},
    {"a short recovery resolves nothing", {0},
     "1000001000",
     "P........."},
    {"an open page covers the next loss", {0},
     "1|13",
     "P|.P"},
    {"a recovery counts anew in the next loss", {0},
     "1000|000000",
     "P...|.....r"},
};
/* clang-format on */

/* Notes the delivery of the action's message, and returns its character. */
static char deliver(enum quorum_action action, const struct doubted_vips *doubted,
                    struct quorum_receiver *receiver)
{
    switch (action) {
    case QUORUM_SEND_NOTHING:
        break;
    case QUORUM_SEND_WARNING:
        receiver->delivered = SEVERITY_WARNING;
        return 'w';
    case QUORUM_SEND_PAGE:
        receiver->delivered = SEVERITY_CRITICAL;
        receiver->has_paged = true;
        receiver->n_doubted = doubted->n_ever;
        return 'P';
    case QUORUM_SEND_RESOLUTION:
        receiver->delivered = SEVERITY_INFO;
        receiver->has_paged = false;
        return 'r';
    }
    return '.';
}

static void test_messages(void **state)
{
    FOR_ALL(row, CASES) {
        struct doubted_vips doubted = {0};
        struct quorum_receiver receiver = row->receiver;
        char messages[16] = "";

        print_message("%s\n", row->name);
        for (size_t i = 0; row->doubts[i] != '\0'; i++) {
            if (row->doubts[i] == '|') {
                doubted_vips_begin_loss(&doubted, receiver.has_paged);
                messages[i] = '|';
                continue;
            }
            const uint64_t vips[VIPS_MAX / 64] = {[VIPS_MAX / 64 - 1] = (uint64_t)(row->doubts[i] - '0')};
            uint64_t now_ms = (i + 1) * 1000;

            doubted_vips_update(&doubted, vips, now_ms);
            messages[i] = deliver(quorum_decide(&doubted, &receiver, now_ms), &doubted, &receiver);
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
