/*
 * Tests the list in which a node reports the kernel's errors about the addresses, routes and rules of VIPs.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "table/kernel_error.h"

static struct addr make_vip_address(int number)
{
    return (struct addr){.family = 4, .bytes = {10, 0, 0, (uint8_t)number}};
}

static void test_repeated_error_changes_nothing(void **state)
{
    struct kernel_errors errors = {0};
    const struct addr vip = make_vip_address(1);

    assert_true(kernel_errors_put(&errors, &vip, false, "bad \033[31m name"));
    assert_false(kernel_errors_put(&errors, &vip, false, "bad \033[31m name"));
    assert_string_equal(kernel_errors_find(&errors, &vip, false), "bad ?[31m name");
    assert_null(kernel_errors_find(&errors, &vip, true));

    assert_true(kernel_errors_remove(&errors, &vip, false));
    assert_true(kernel_errors_equal(&errors, &(struct kernel_errors){0}));
}

static void test_only_route_errors_displace_older_errors_from_a_full_list(void **state)
{
    struct kernel_errors errors = {0};
    const struct addr oldest = make_vip_address(0);
    const struct addr newest = make_vip_address(KERNEL_ERRORS_MAX);

    for (int i = 0; i < KERNEL_ERRORS_MAX; i++) {
        const struct addr vip = make_vip_address(i);
        assert_true(kernel_errors_put(&errors, &vip, true, "refused"));
    }
    assert_false(kernel_errors_put(&errors, &newest, true, "refused"));
    assert_true(kernel_errors_put(&errors, &newest, false, "refused"));
    assert_int_equal(errors.n, KERNEL_ERRORS_MAX);
    assert_null(kernel_errors_find(&errors, &oldest, true));
    assert_non_null(kernel_errors_find(&errors, &newest, false));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_repeated_error_changes_nothing),
        cmocka_unit_test(test_only_route_errors_displace_older_errors_from_a_full_list),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
