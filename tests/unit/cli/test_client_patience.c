/* Tests the client library over long periods: a call that waits for a week, a client that was idle for a
 * week, and a wall clock that jumps.
 *
 * The tests replace clock_gettime() and poll(), so that each pause between two attempts counts as one hour.
 */

#include "client_bench.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <time.h>

#include "client/client_private.h"
#include "table/format.h"

#define HOUR_MS 3600000
#define WEEK_MS (7 * 24 * HOUR_MS)
#define YEAR_S (365 * 24 * 3600)

/*
 * This is the simulated CLOCK_BOOTTIME. It advances only while the client pauses between attempts, and when
 * a poll() times out.
 */
static atomic_llong elapsed_ms;

/* This offset is added to the wall clock. It changes its sign on every read, so the wall clock jumps back and
 * forth. */
static atomic_llong wall_clock_offset_s;

/*
 * If this points to a test daemon, that daemon is stopped during the client's next pause, and is not
 * restarted.
 */
static struct bench *daemon_to_stop;

/* This function and poll() below override those of libc for the whole test program. */
int clock_gettime(clockid_t id, struct timespec *ret)
{
    int r = (int)syscall(SYS_clock_gettime, id, ret);

    if (r == 0 && id == CLOCK_BOOTTIME) {
        *ret =
            (struct timespec){.tv_sec = YEAR_S + elapsed_ms / 1000, .tv_nsec = elapsed_ms % 1000 * 1000000L};
    } else if (r == 0 && id == CLOCK_REALTIME) {
        wall_clock_offset_s = -wall_clock_offset_s;
        ret->tv_sec += wall_clock_offset_s;
    }
    return r;
}

int poll(struct pollfd *fds, nfds_t n, int timeout_ms)
{
    struct timespec timeout = {.tv_sec = timeout_ms / 1000, .tv_nsec = timeout_ms % 1000 * 1000000L};

    if (n == 0) {
        elapsed_ms += HOUR_MS;
        if (daemon_to_stop != NULL) {
            stop_test_daemon(daemon_to_stop);
            daemon_to_stop = NULL;
        }
        return 0;
    }
    int r = (int)syscall(SYS_ppoll, fds, n, timeout_ms < 0 ? NULL : &timeout, NULL, 0);
    if (r == 0) {
        elapsed_ms += timeout_ms;
    }
    return r;
}

static int set_up_daemon_and_fake_clocks(void **state)
{
    elapsed_ms = 0;
    wall_clock_offset_s = YEAR_S;
    int r = set_up_test_daemon(state);
    struct bench *bench = *state;
    bench->cluster->table->format = FORMAT_LAST;
    return r;
}

static void test_call_keeps_retrying_for_a_week(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options week = {.wait = true, .timeout_ms = WEEK_MS};
    struct vipd_reply *reply;

    set_daemon_faults(bench, (struct orders){.refuse = 6 * 24});
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), &week, &reply),
                     VIPD_DONE);
    assert_true(elapsed_ms >= 6LL * 24 * HOUR_MS && elapsed_ms < WEEK_MS);
    assert_int_equal(get_daemon_counters(bench).changes, 1);
    assert_true(reply->arena.used <= 64 << 10); /* The client keeps only the last reply. */
    vipd_reply_free(reply);

    set_daemon_faults(bench, (struct orders){.no_leader = true});
    elapsed_ms = 0;
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(2, 1), &week, &reply),
                     VIPD_NO_QUORUM);
    assert_true(elapsed_ms >= WEEK_MS - 2 * HOUR_MS && elapsed_ms <= WEEK_MS);
    assert_int_equal(get_daemon_counters(bench).changes, 1);
    vipd_reply_free(reply);
    vipd_client_close(client);
}

/*
 * If the daemon stops while a caller waits, the caller gets an error saying that the daemon is gone, and not
 * the daemon's last reply.
 */
static void test_wait_ends_when_daemon_stays_down(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options month = {.wait = true, .timeout_ms = VIPD_TIMEOUT_MAX_MS};
    struct vipd_args *args = build_vip_add_args(2, 1);
    struct vipd_reply *reply;

    set_daemon_faults(bench, (struct orders){.frozen = true});
    daemon_to_stop = bench;
    assert_int_equal(
        call_and_get_code(client, "vip.add", build_vip_add_args_for_node("b", 1, 1), &month, &reply),
        VIPD_TIMEOUT);
    assert_non_null(strstr(vipd_reply_error(reply), "daemon has been down for"));
    assert_false(vipd_reply_unknown(reply)); /* The change is known to be committed. */
    assert_true(vipd_reply_index(reply) > 0);
    assert_true(elapsed_ms < VIPD_TIMEOUT_MAX_MS - WEEK_MS);
    vipd_reply_free(reply);

    assert_int_equal(vipd_call(client, "vip.add", args, &month, &reply), -ENOENT);
    vipd_args_free(args);
    vipd_client_close(client);
    start_test_daemon(bench);
}

/* The change was executed, its reply was lost, and the cluster has evicted the client's session before the
 * retry. */
static void test_outcome_is_unknown_after_session_eviction(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options week = {.wait = true, .timeout_ms = WEEK_MS};
    struct vipd_reply *reply;

    assert_int_equal(call_and_get_code(client, "version", NULL, NULL, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    set_daemon_faults(bench, (struct orders){.drop = 1, .crowd = true});
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), &week, &reply),
                     VIPD_TIMEOUT);
    assert_true(vipd_reply_unknown(reply));
    assert_non_null(strstr(vipd_reply_hint(reply), "vipctl history"));
    assert_int_equal(bench->cluster->table->n_vips, 1);
    assert_true(elapsed_ms < 24 * HOUR_MS); /* The client gives up, because further retries cannot help. */
    vipd_reply_free(reply);
    vipd_client_close(client);
}

/*
 * A client sends its first change before it knows the cluster's Raft log index. If the reply is lost and the
 * client's session is evicted, the outcome must still be reported as unknown.
 */
static void test_outcome_of_first_change_is_unknown_after_session_eviction(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options week = {.wait = true, .timeout_ms = WEEK_MS};
    struct vipd_reply *reply;

    set_daemon_faults(bench, (struct orders){.drop = 1, .only_changes = true, .crowd = true});
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), &week, &reply),
                     VIPD_TIMEOUT);
    assert_true(vipd_reply_unknown(reply));
    assert_int_equal(bench->cluster->table->n_vips, 1);
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void test_change_succeeds_after_client_was_idle_for_a_week(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_reply *reply;

    for (int i = 1; i <= 3; i++) {
        assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(i, 1), NULL, &reply),
                         VIPD_DONE);
        assert_int_equal(bench->cluster->table->n_vips, i);
        vipd_reply_free(reply);
        pthread_mutex_lock(&bench->lock);
        evict_client_sessions(bench);
        pthread_mutex_unlock(&bench->lock);
        elapsed_ms += WEEK_MS;
    }
    vipd_client_close(client);
}

/*
 * The client sends a query for the log index ahead of the change. If the daemon does not reply to that
 * query, it never reads the change, so the change has certainly not happened.
 */
static void test_timeout_before_daemon_reads_change_is_a_definite_failure(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options brief = {.timeout_ms = 100};
    struct vipd_reply *reply;

    set_daemon_faults(bench, (struct orders){.slow = true});
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), &brief, &reply),
                     VIPD_TIMEOUT);
    assert_false(vipd_reply_unknown(reply));
    assert_int_equal(get_daemon_counters(bench).served, 1);
    vipd_reply_free(reply);
    vipd_client_close(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_call_keeps_retrying_for_a_week, set_up_daemon_and_fake_clocks,
                                        tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_wait_ends_when_daemon_stays_down, set_up_daemon_and_fake_clocks,
                                        tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_outcome_is_unknown_after_session_eviction,
                                        set_up_daemon_and_fake_clocks, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_outcome_of_first_change_is_unknown_after_session_eviction,
                                        set_up_daemon_and_fake_clocks, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_change_succeeds_after_client_was_idle_for_a_week,
                                        set_up_daemon_and_fake_clocks, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_timeout_before_daemon_reads_change_is_a_definite_failure,
                                        set_up_daemon_and_fake_clocks, tear_down_test_daemon),
    };
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
