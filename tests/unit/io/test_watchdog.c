/* Tests when the watchdog's thread notifies the service manager. */

#include <poll.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/buffer.h"
#include "io/process/watchdog.h"

#define PATIENCE_MS 120000
#define SILENCE_MS (3 * WATCHDOG_PROGRESS_INTERVAL_MS)
/* A busy machine may make a thread wait for a page, which rightly causes a notification. */
#define STRAY_MESSAGES_MAX 20

static int manager;
static struct watchdog *watchdog;

static int start_watchdog(void **state)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    TEXT_PRINT(address.sun_path, "@vipd-test-watchdog-%d", (int)getpid());
    socklen_t len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(address.sun_path));
    setenv("NOTIFY_SOCKET", address.sun_path, 1);
    setenv("WATCHDOG_USEC", "10000000", 1);
    address.sun_path[0] = '\0';
    manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(manager, (struct sockaddr *)&address, len), 0);
    return watchdog_start(&watchdog);
}

static int stop_watchdog(void **state)
{
    close(manager);
    watchdog_stop(watchdog);
    return 0;
}

/* Returns the next notification, or "" if none arrives in time. */
static const char *receive_notification(int timeout_ms)
{
    static char message[64];
    struct pollfd source = {.fd = manager, .events = POLLIN};
    ssize_t len = 0;

    if (poll(&source, 1, timeout_ms) > 0) {
        len = recv(manager, message, sizeof message - 1, 0);
    }
    message[MAX(len, 0)] = '\0';
    return message;
}

static void test_notifications_end_when_the_loop_hangs(void **state)
{
    watchdog_record_progress(watchdog, false);
    assert_string_equal(receive_notification(PATIENCE_MS), "WATCHDOG=1");
    for (int n_messages = 0; receive_notification(SILENCE_MS)[0] != '\0'; n_messages++) {
        assert_true(n_messages < STRAY_MESSAGES_MAX);
    }
}

static int exit_after_two_notifications(void *ud)
{
    struct pollfd source = {.fd = manager, .events = POLLIN};
    char message[64];

    for (int i = 0; i < 2; i++) {
        if (poll(&source, 1, PATIENCE_MS) <= 0 || recv(manager, message, sizeof message, 0) <= 0) {
            _exit(EXIT_FAILURE);
        }
    }
    _exit(EXIT_SUCCESS);
}

/* With CLONE_VFORK, the caller is in an uninterruptible sleep until the child ends. */
static void test_wait_for_the_kernel_is_no_hang(void **state)
{
    static alignas(16) char stack[256 * 1024];
    int status = -1;

    pid_t child = clone(exit_after_two_notifications, stack + sizeof stack, CLONE_VFORK | SIGCHLD, NULL);
    assert_true(child > 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static const char *receive_new_timeout(void)
{
    const char *message = receive_notification(PATIENCE_MS);

    while (streq(message, "WATCHDOG=1")) {
        message = receive_notification(PATIENCE_MS);
    }
    return message;
}

static void test_irreplaceable_process_has_a_longer_timeout(void **state)
{
    watchdog_record_progress(watchdog, true);
    assert_string_equal(receive_new_timeout(), "WATCHDOG_USEC=600000000");
    watchdog_record_progress(watchdog, false);
    assert_string_equal(receive_new_timeout(), "WATCHDOG_USEC=10000000");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_notifications_end_when_the_loop_hangs, start_watchdog,
                                        stop_watchdog),
        cmocka_unit_test_setup_teardown(test_wait_for_the_kernel_is_no_hang, start_watchdog, stop_watchdog),
        cmocka_unit_test_setup_teardown(test_irreplaceable_process_has_a_longer_timeout, start_watchdog,
                                        stop_watchdog),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
