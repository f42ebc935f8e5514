/* Tests that io/fence/ebpf/verifier_log.c finds the reason for a rejection in the eBPF verifier's log. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "io/fence/ebpf/verifier_log.h"

#define LOG_BEGIN "libbpf: prog 'vipd_in': -- BEGIN PROG LOAD LOG --\n"
#define LOG_END "-- END PROG LOAD LOG --\n"
#define REASON_SIZE 80

static void test_reason_is_the_last_line_before_the_statistics(void **state)
{
    char reason[REASON_SIZE];

    assert_true(verifier_log_find_reason(
        LOG_BEGIN "0: R1=ctx() R10=fp0\n41: (69) r1 = *(u16 *)(r10 -20)\n"
                  "invalid read from stack off -20+0 size 2\n"
                  "verification time 310 usec\nstack depth 40\n"
                  "processed 39 insns (limit 1000000) max_states_per_insn 0\n\n" LOG_END,
        reason, sizeof reason));
    assert_string_equal(reason, "prog 'vipd_in': invalid read from stack off -20+0 size 2");
}

static void test_no_rejection_reason_is_found_in_libbpf_warnings_or_empty_logs(void **state)
{
    char reason[REASON_SIZE] = "as before";

    assert_false(
        verifier_log_find_reason("libbpf: failed to load object 'fence_bpf'\n", reason, sizeof reason));
    assert_false(verifier_log_find_reason(LOG_BEGIN "processed 0 insns (limit 1000000)\n" LOG_END, reason,
                                          sizeof reason));
    assert_string_equal(reason, "as before");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reason_is_the_last_line_before_the_statistics),
        cmocka_unit_test(test_no_rejection_reason_is_found_in_libbpf_warnings_or_empty_logs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
