/* daemon/notify against a service manager's socket. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/process/manager.h"

static int manager;
static char received[1024];

static int start_manager(void **state)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    char name[64];

    /* An abstract name: nothing to clean up. */
    snprintf(name, sizeof(name), "@vipd-test-notify-%d", (int)getpid());
    memcpy(at.sun_path, name, strlen(name));
    at.sun_path[0] = '\0';
    manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    setenv("NOTIFY_SOCKET", name, 1);
    return bind(manager, (struct sockaddr *)&at, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(name)));
}

static int end_manager(void **state)
{
    unsetenv("NOTIFY_SOCKET");
    return close(manager);
}

/* A datagram on a local socket is there when its sender returns. */
static const char *receive(void)
{
    ssize_t n = recv(manager, received, sizeof(received) - 1, MSG_DONTWAIT);

    received[n > 0 ? n : 0] = '\0';
    return received;
}

static void each_call_says_its_word(void **state)
{
    manager_ready();
    assert_string_equal(receive(), "READY=1");
    manager_stopping();
    assert_string_equal(receive(), "STOPPING=1");
}

/* A manager that polls what it keeps would close the kernel's tables at once. */
static void what_is_kept_is_not_polled(void **state)
{
    manager_keep("flows", manager);
    assert_non_null(strstr(receive(), "FDSTORE=1\nFDPOLL=0\n"));
    assert_non_null(strstr(received, "FDNAME=flows"));
    manager_forget("flows");
    assert_string_equal(receive(), "FDSTOREREMOVE=1\nFDNAME=flows");
}

static void without_a_manager_nothing_happens(void **state)
{
    unsetenv("NOTIFY_SOCKET");
    manager_ready();
    assert_string_equal(receive(), "");
}

#define MANAGED(f) cmocka_unit_test_setup_teardown(f, start_manager, end_manager)

int main(void)
{
    const struct CMUnitTest tests[] = {
        MANAGED(each_call_says_its_word),
        MANAGED(what_is_kept_is_not_polled),
        MANAGED(without_a_manager_nothing_happens),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
