/* Tests what is stored of the author of a change (table/author.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "table/author.h"

static void test_only_root_can_name_the_user_behind_sudo(void **state)
{
    struct author root = author_make_stored(0, "lb-prod-fra-2", "operator");
    struct author user = author_make_stored(1000, "lb-prod-fra-2", "operator");

    assert_string_equal(root.who, "uid 0 on lb-prod-fra-2");
    assert_string_equal(root.sudo_user, "operator");
    assert_string_equal(user.who, "uid 1000 on lb-prod-fra-2");
    assert_string_equal(user.sudo_user, "");
}

static void test_an_author_of_format_7_is_split(void **state)
{
    struct author shown = author_from_stored("uid 0 on lb-prod-fra (operator)", "");

    assert_string_equal(shown.who, "uid 0 on lb-prod-fra");
    assert_string_equal(shown.sudo_user, "operator");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_root_can_name_the_user_behind_sudo),
        cmocka_unit_test(test_an_author_of_format_7_is_split),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
