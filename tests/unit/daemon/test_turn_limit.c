/* Tests which turns of the event loop a debug build takes for too long (daemon/turn_limit.c). */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "daemon/turn_limit.h"

static void work_in_the_kernel_for_a_second(void)
{
    static char bytes[1 << 20];
    struct rusage usage = {0};
    int fd = open("/dev/urandom", O_RDONLY | O_CLOEXEC);

    while (usage.ru_stime.tv_sec < 1) {
        assert_true(read(fd, bytes, sizeof bytes) > 0);
        assert_int_equal(getrusage(RUSAGE_THREAD, &usage), 0);
    }
    assert_int_equal(close(fd), 0);
}

static void test_only_the_turn_with_the_work_is_too_long(void **state)
{
    assert_true(turn_limit_end_turn());
    work_in_the_kernel_for_a_second();
    assert_false(turn_limit_end_turn());
    assert_true(turn_limit_end_turn());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_turn_with_the_work_is_too_long),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
