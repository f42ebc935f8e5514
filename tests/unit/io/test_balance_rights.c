/*
 * Tests that the kernel loads the eBPF programs of io/fence and io/balance with only the daemon's
 * capabilities. Verifiers differ between kernels, so tests/vm/programs also runs this test on Debian's
 * kernels. Needs root.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fence_bed.h"
#include "io/balance/private.h"
#include "io/process/privilege.h"

static void test_ebpf_programs_load_with_daemon_capabilities(void **state)
{
    struct balance_tables earlier;
    struct fence *fence = NULL;
    struct balance *balance = NULL;
    const char *missing = "";
    balance_inherit_maps(&earlier);
    if (privilege_drop(PRIVILEGE_NETWORK | PRIVILEGE_BPF, 0, (gid_t)-1, &missing) != 0) {
        fail_msg("giving up privileges: %s", missing);
    }
    assert_done(fence_open(&fence));
    if (balance_open(&balance, fence, &earlier) != 0) {
        fail_msg("%s", fence_error());
    }
    /*
     * balance_open() succeeds even if it cannot attach the cgroup eBPF programs, so their BPF links are
     * checked here.
     */
    for (int i = 0; i < LOCAL_PROGRAMS_N; i++) {
        assert_true(balance->cgroup_links[i] > 0);
    }
    assert_int_equal(balance_close(balance, false), 0);
    assert_done(fence_close(fence, false));
    balance_close_inherited_maps(&earlier);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ebpf_programs_load_with_daemon_capabilities)};
    const char *missing = bed_missing();
    if (missing) {
        print_message("SKIPPED: %s\n", missing);
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
