/* Tests what each data format keeps of the author of a change (table/author.h). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/base.h"
#include "table/author.h"

static const struct author_case
{
    uint32_t format;
    uint32_t uid;
    const char *who;
    const char *sudo_user;
} CASES[] = {
    {6, 0, "uid 0 on lb-prod-fra-2", ""},
    {7, 0, "uid 0 on lb-prod-fra", "operator"},
    {8, 0, "uid 0 on lb-prod-fra-2", "operator"},
    {8, 1000, "uid 1000 on lb-prod-fra-2", ""},
};

static void test_each_format_keeps_what_it_can(void **state)
{
    FOR_ALL(row, CASES) {
        struct author stored = author_make_stored(row->uid, "lb-prod-fra-2", "operator", row->format);
        struct author shown = author_from_stored(stored.who, stored.sudo_user);

        assert_true(row->format >= 8 || stored.sudo_user[0] == '\0');
        assert_string_equal(shown.who, row->who);
        assert_string_equal(shown.sudo_user, row->sudo_user);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_format_keeps_what_it_can),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
