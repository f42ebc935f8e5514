/* These tests cover replacing the attributes of a receiver of notifications that is already configured. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "table/attribute/type.h"
#include "table/notify/receiver.h"

static void test_resetting_a_list_attribute_drops_its_old_items(void **state)
{
    static const int LISTS[] = {RECEIVER_KEY_MAIL, RECEIVER_KEY_VIPS, RECEIVER_KEY_GROUPS,
                                RECEIVER_KEY_NODES};

    for (size_t i = 0; i < sizeof LISTS / sizeof LISTS[0]; i++) {
        struct receiver receiver;

        receiver_init_defaults(&receiver);
        assert_null(attribute_add_item(&RECEIVER_ATTRIBUTES[LISTS[i]], &receiver, "old"));
        RECEIVER_ATTRIBUTES[LISTS[i]].type->clear(&RECEIVER_ATTRIBUTES[LISTS[i]], &receiver);
        assert_null(attribute_add_item(&RECEIVER_ATTRIBUTES[LISTS[i]], &receiver, "new"));
        assert_string_equal(attribute_get_string(&RECEIVER_ATTRIBUTES[LISTS[i]], &receiver), "new");
    }
}

static void test_change_from_webhook_to_mail_drops_the_url(void **state)
{
    struct receiver receiver;

    receiver_init_defaults(&receiver);
    assert_null(attribute_add_item(&RECEIVER_ATTRIBUTES[RECEIVER_KEY_WEBHOOK], &receiver,
                                   "https://chat.example.com/hooks/abc"));
    assert_null(attribute_add_item(&RECEIVER_ATTRIBUTES[RECEIVER_KEY_MAIL], &receiver, "ops@example.com"));
    assert_string_equal(receiver.target, "ops@example.com");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_resetting_a_list_attribute_drops_its_old_items),
        cmocka_unit_test(test_change_from_webhook_to_mail_drops_the_url),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
