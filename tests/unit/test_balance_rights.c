/* io/fence, io/balance: the kernel takes their programs from who has the rights of the daemon, and no others. What a kernel refuses differs:
 * tests/vm/programs runs this on Debian's. Needs root. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fence_bed.h"
#include "io/balance/private.h"
#include "io/process/privilege.h"

static void the_programs_are_loaded(void **state)
{
    struct balance_tables earlier;
    struct fence *fence = NULL;
    struct balance *balance = NULL;
    const char *missing = "";
    balance_inherit(&earlier);
    if (privilege_drop(true, (gid_t)-1, &missing) != 0) {
        fail_msg("giving up privileges: %s", missing);
    }
    assert_done(fence_open(&fence));
    if (balance_open(&balance, fence, &earlier) != 0) {
        fail_msg("%s", fence_error());
    }
    for (int i = 0; i < LOCAL_PROGRAMS_N; i++) { /* without them it would go on, and serve no clients on the host itself */
        assert_true(balance->links[i] > 0);
    }
    assert_int_equal(balance_close(balance, false), 0);
    assert_done(fence_close(fence, false));
    balance_forget(&earlier);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_programs_are_loaded)};
    const char *missing = bed_missing();
    if (missing) {
        print_message("SKIPPED: %s\n", missing);
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
