/*
 * Tests journal_wait_until_read() against a socket that stands in for systemd-journald. journald looks up
 * the sending process when it reads a message, so a process must not exit before its messages are read.
 */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/journal.h"

#define LONG_TIMEOUT_MS 60000

static struct
{
    char folder[32];
    struct sockaddr_un address;
    int fd;
} journal;

static int open_fake_journal(void **state)
{
    strcpy(journal.folder, "/tmp/journal-XXXXXX");
    if (mkdtemp(journal.folder) == NULL) {
        return -1;
    }
    journal.address.sun_family = AF_UNIX;
    snprintf(journal.address.sun_path, sizeof journal.address.sun_path, "%s/socket", journal.folder);
    journal.fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (journal.fd < 0) {
        return -1;
    }
    return bind(journal.fd, (const struct sockaddr *)&journal.address, sizeof journal.address);
}

static int close_fake_journal(void **state)
{
    close(journal.fd);
    unlink(journal.address.sun_path);
    return rmdir(journal.folder);
}

/* Forks a child that sends one message, calls journal_wait_until_read() and exits. Returns its pid. */
static pid_t fork_child_that_logs_and_exits(void)
{
    pid_t child = fork();

    if (child == 0) {
        int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
        ssize_t sent = sendto(fd, "MESSAGE=bye\n", 12, 0, (const struct sockaddr *)&journal.address,
                              sizeof journal.address);
        journal_wait_until_read(journal.address.sun_path, LONG_TIMEOUT_MS);
        _exit(sent == 12 ? 0 : 1);
    }
    assert_true(child > 0);
    return child;
}

/* Polls /proc until the child has left the running state. Returns its state: 'S' if it sleeps, or 'Z' if it
 * has exited. */
static char wait_until_process_is_not_running(pid_t child)
{
    char path[32];
    char text[64] = "";
    char process_state = 'R';

    snprintf(path, sizeof path, "/proc/%d/stat", (int)child);
    while (process_state == 'R') {
        FILE *file = fopen(path, "re");
        assert_non_null(file);
        assert_non_null(fgets(text, sizeof text, file));
        fclose(file);
        assert_non_null(strchr(text, ')'));
        process_state = strchr(text, ')')[2];
    }
    return process_state;
}

static void test_exiting_process_waits_until_the_journal_has_read(void **state)
{
    char text[64];
    int status;
    pid_t child = fork_child_that_logs_and_exits();

    /* The alarm fails the test if the child keeps waiting after its messages have been read. */
    alarm(LONG_TIMEOUT_MS / 2000);
    assert_int_equal(recv(journal.fd, text, sizeof text, 0), 12);
    /*
     * The child's last message is an empty log entry. MSG_PEEK leaves it in the queue, so the child must
     * still be waiting.
     */
    assert_int_equal(recv(journal.fd, text, sizeof text, MSG_PEEK), 1);
    assert_int_equal(text[0], '\n');
    assert_int_equal(wait_until_process_is_not_running(child), 'S');
    assert_int_equal(recv(journal.fd, text, sizeof text, 0), 1);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    alarm(0);
}

static void test_stalled_or_missing_journal_does_not_block_exit(void **state)
{
    alarm(LONG_TIMEOUT_MS / 2000);
    journal_wait_until_read(journal.address.sun_path, 20);
    journal_wait_until_read("/nowhere/socket", LONG_TIMEOUT_MS);
    alarm(0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_exiting_process_waits_until_the_journal_has_read,
                                        open_fake_journal, close_fake_journal),
        cmocka_unit_test_setup_teardown(test_stalled_or_missing_journal_does_not_block_exit,
                                        open_fake_journal, close_fake_journal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
