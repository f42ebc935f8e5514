/* The client library: calls, lists, events, and what becomes of them when the daemon is away or silent. */

#include "client_bench.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>

static void test_call_and_refusal(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_reply *reply;

    assert_int_equal(call_and_get_code(client, "status", NULL, NULL, &reply), VIPD_DONE);
    assert_null(vipd_reply_error(reply));
    assert_null(vipd_reply_cause(reply));
    assert_string_equal(vipd_text(vipd_get(vipd_reply_result(reply), "cluster"), ""), "prod");
    assert_int_equal(vipd_count(vipd_get(vipd_reply_result(reply), "nodes")), 3);
    vipd_reply_free(reply);
    assert_int_equal(call_and_get_code(client, "vip.del", build_vip_name_args("nosuch"), NULL, &reply), VIPD_NOT_FOUND);
    assert_non_null(strstr(vipd_reply_error(reply), "nosuch"));
    assert_string_equal(vipd_reply_cause(reply), "not-found");
    assert_non_null(vipd_reply_hint(reply));
    vipd_reply_free(reply);
    assert_int_equal(call_and_get_code(client, "no.such.thing", NULL, NULL, &reply), VIPD_USAGE);
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void test_wait_until_it_is_real(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options wait = { .wait = true };
    struct vipd_reply *reply;

    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 3), &wait, &reply), VIPD_DONE);
    const struct vipd_value *rows = vipd_get(vipd_reply_result(reply), "vips");
    assert_true(vipd_reply_index(reply) > 0);
    assert_int_equal(vipd_count(rows), 3);
    for (const struct vipd_value *row = vipd_first(rows); row != NULL; row = vipd_next(row)) {
        assert_string_equal(vipd_text(vipd_get(row, "state"), ""), "held");
    }
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void test_wait_times_out_and_says_why(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options wait = { .wait = true, .timeout_ms = 2000 }; /* The change must be committed before that. */
    struct vipd_reply *reply;

    set_daemon_faults(bench, (struct orders){ .frozen = true });
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args_for_node("b", 1, 3), &wait, &reply), VIPD_TIMEOUT);
    assert_non_null(strstr(vipd_reply_error(reply), "committed"));
    assert_non_null(strstr(vipd_reply_error(reply), "2001:db8")); /* why */
    assert_true(vipd_reply_index(reply) > 0);
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void *lead_again(void *ud)
{
    struct bench *bench = ud;
    struct timespec pause = { .tv_nsec = 2000000 };

    while (get_daemon_counters(bench).served < 3) { /* it was asked, refused and asked again */
        nanosleep(&pause, NULL);
    }
    set_daemon_faults(bench, (struct orders){ .no_leader = false });
    return NULL;
}

static void test_no_leader_is_survived(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options wait = { .wait = true };
    struct vipd_reply *reply;
    pthread_t other;

    set_daemon_faults(bench, (struct orders){ .no_leader = true });
    pthread_create(&other, NULL, lead_again, bench);
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), &wait, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    pthread_join(other, NULL);

    set_daemon_faults(bench, (struct orders){ .no_leader = true });
    struct vipd_options brief = { .timeout_ms = 500 };
    unsigned served = get_daemon_counters(bench).served;
    enum vipd_code code = call_and_get_code(client, "vip.add", build_vip_add_args(2, 1), &brief, &reply);
    /* Where the machine stands still during the last try, that one stays without an answer, and it is not known what came of it. */
    for (int i = 0; i < 20 && code == VIPD_TIMEOUT; i++) {
        vipd_reply_free(reply);
        code = call_and_get_code(client, "vip.add", build_vip_add_args(2, 1), &brief, &reply);
    }
    assert_int_equal(code, VIPD_NO_QUORUM);
    assert_true(get_daemon_counters(bench).served > served + 1);
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void test_a_lost_answer_is_asked_again(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_reply *reply;

    assert_int_equal(call_and_get_code(client, "version", NULL, NULL, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    set_daemon_faults(bench, (struct orders){ .drop = 1 });
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), NULL, &reply), VIPD_DONE);
    assert_int_equal(get_daemon_counters(bench).changes, 2); /* came twice, */
    assert_int_equal(bench->cluster->table->n_vips, 1);
    assert_true(vipd_reply_index(reply) > 0); /* and the second time it was known to be done */
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void test_the_daemon_is_restarted(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_reply *reply;

    assert_int_equal(call_and_get_code(client, "version", NULL, NULL, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    stop_test_daemon(bench);
    assert_int_equal(vipd_call(client, "version", NULL, NULL, &reply), -ENOENT);
    start_test_daemon(bench);
    assert_int_equal(call_and_get_code(client, "version", NULL, NULL, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    stop_test_daemon(bench);
    start_test_daemon(bench); /* the connection is an old one now */
    assert_int_equal(call_and_get_code(client, "version", NULL, NULL, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void test_no_answer(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options brief = { .timeout_ms = 100 };
    struct vipd_reply *reply;

    set_daemon_faults(bench, (struct orders){ .slow = true });
    assert_int_equal(call_and_get_code(client, "status", NULL, &brief, &reply), VIPD_TIMEOUT);
    assert_non_null(strstr(vipd_reply_error(reply), "in time"));
    vipd_reply_free(reply);
    set_daemon_faults(bench, (struct orders){ .slow = false });
    assert_int_equal(call_and_get_code(client, "status", NULL, NULL, &reply), VIPD_DONE); /* not the late answer of the one before */
    assert_non_null(vipd_get(vipd_reply_result(reply), "cluster"));
    vipd_reply_free(reply);
    vipd_client_close(client);
}

struct ending
{
    struct bench *bench;
    unsigned served;
};

static void *end_when_asked(void *ud)
{
    const struct ending *ending = ud;

    while (get_daemon_counters(ending->bench).served <= ending->served) {
        usleep(1000);
    }
    stop_test_daemon(ending->bench);
    return NULL;
}

/* The daemon has the change and ends before its answer: nothing is claimed to be known. A reading request was just not answered. */
static void test_what_was_unknown_once_stays_so(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options brief = { .timeout_ms = 2000 }; /* The change must be sent before that. */
    struct vipd_reply *reply;

    set_daemon_faults(bench, (struct orders){ .unsure = true });
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), &brief, &reply), VIPD_TIMEOUT);
    assert_true(vipd_reply_unknown(reply));
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void test_what_is_unknown_is_called_so(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options brief = { .timeout_ms = 400 };
    struct vipd_reply *reply;
    pthread_t thread;

    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(0, 1), NULL, &reply), VIPD_DONE);
    assert_false(vipd_reply_unknown(reply));
    vipd_reply_free(reply);
    set_daemon_faults(bench, (struct orders){ .slow = true });
    struct ending ending = { bench, get_daemon_counters(bench).served };
    assert_int_equal(pthread_create(&thread, NULL, end_when_asked, &ending), 0);
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), &brief, &reply), VIPD_TIMEOUT);
    assert_true(vipd_reply_unknown(reply) && vipd_reply_index(reply) == 0);
    assert_string_equal(vipd_reply_cause(reply), "outcome-unknown");
    assert_non_null(strstr(vipd_reply_hint(reply), "vipctl history"));
    vipd_reply_free(reply);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_true(vipd_call(client, "vip.add", NULL, &brief, &reply) < 0); /* it was not asked at all */
    start_test_daemon(bench);
    vipd_client_close(client);
}

/* A large document takes its time on a busy host: a daemon that gave up sooner than the client would leave it without an answer. */
static void test_a_change_may_take_as_long_as_its_client_waits(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options minute = { .timeout_ms = 60000 };
    struct vipd_reply *reply;

    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1, 1), NULL, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    assert_in_range(get_daemon_counters(bench).timeout_ms, VIPD_TIMEOUT_MS / 2, VIPD_TIMEOUT_MS - 1);
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(2, 1), &minute, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    assert_in_range(get_daemon_counters(bench).timeout_ms, 30000, 59999);
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(3, 1), &(struct vipd_options){ .dry_run = true }, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    assert_in_range(get_daemon_counters(bench).timeout_ms, VIPD_TIMEOUT_MS / 2, VIPD_TIMEOUT_MS - 1);
    vipd_client_close(client);
}

/* Of what only reads there is nothing that could have been done; every operation of the kind is known as such. */
static void test_a_reading_is_never_unknown(void **state)
{
    static const char *const reads[] = { "status", "vip.list", "explain", "plan", "diff", "export", "revisions", "history", "leader", "settings",
                                         "daemon", "doctor", "metrics", "version", "check.own", "maintenance.plan", "key.show" };
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_options brief = { .timeout_ms = 20 };
    struct vipd_reply *reply;

    assert_int_equal(call_and_get_code(client, "version", NULL, NULL, &reply), VIPD_DONE); /* so that a change would be sent at once */
    vipd_reply_free(reply);
    set_daemon_faults(bench, (struct orders){ .slow = true });
    for (size_t i = 0; i < sizeof reads / sizeof reads[0]; i++) {
        assert_int_equal(call_and_get_code(client, reads[i], NULL, &brief, &reply), VIPD_TIMEOUT);
        assert_false(vipd_reply_unknown(reply));
        vipd_reply_free(reply);
    }
    vipd_client_close(client);
}

static void test_lists_come_whole(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_reply *reply;

    for (int i = 0; i < 3; i++) {
        assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1000 * i, 1000), NULL, &reply), VIPD_DONE);
        vipd_reply_free(reply);
    }
    assert_int_equal(vipd_list(client, "vip.list", NULL, NULL, 0, &reply), 0);
    assert_int_equal(vipd_count(vipd_reply_result(reply)), 3000);
    vipd_reply_free(reply);
    assert_int_equal(vipd_list(client, "vip.list", NULL, NULL, 1500, &reply), 0);
    assert_int_equal(vipd_count(vipd_reply_result(reply)), 1500);
    vipd_reply_free(reply);
    assert_int_equal(vipd_list(client, "history", NULL, NULL, 0, &reply), 0);
    assert_true(vipd_count(vipd_reply_result(reply)) > 3000);
    uint64_t last = 0;
    for (const struct vipd_value *row = vipd_first(vipd_reply_result(reply)); row != NULL; row = vipd_next(row)) {
        uint64_t number = vipd_uint(vipd_get(row, "number"), 0);
        assert_true(number == 0 || number == last + 1);
        last = number;
    }
    vipd_reply_free(reply);
    assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(9000, VIPD_VIPS_MAX + 1), NULL, &reply), VIPD_USAGE);
    vipd_reply_free(reply);
    struct vipd_args *huge = build_oversized_args(160, 60000);
    assert_int_equal(vipd_call(client, "vip.add", huge, NULL, &reply), -EMSGSIZE);
    vipd_args_free(huge);
    vipd_client_close(client);
}

/* The leader goes while a list is read: one of its pages is a node's own view. */
static void test_a_list_that_is_old_in_part_says_so(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench);
    struct vipd_reply *reply;

    for (int i = 0; i < 2; i++) {
        assert_int_equal(call_and_get_code(client, "vip.add", build_vip_add_args(1000 * i, 1000), NULL, &reply), VIPD_DONE);
        vipd_reply_free(reply);
    }
    set_daemon_faults(bench, (struct orders){ .alone = 1 });
    assert_int_equal(vipd_list(client, "vip.list", NULL, NULL, 0, &reply), 0);
    assert_int_equal(vipd_count(vipd_reply_result(reply)), 2000);
    assert_true(vipd_reply_local(reply));
    vipd_reply_free(reply);
    assert_int_equal(vipd_list(client, "vip.list", NULL, NULL, 0, &reply), 0);
    assert_false(vipd_reply_local(reply));
    vipd_reply_free(reply);
    vipd_client_close(client);
}

static void test_what_cannot_be_reached(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client;
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    char path[300];

    assert_int_equal(vipd_client_open("/nonexistent/socket", &client), -ENOENT);
    memset(path, 'x', sizeof path - 1);
    path[sizeof path - 1] = '\0';
    assert_int_equal(vipd_client_open(path, &client), -ENAMETOOLONG);
    snprintf(at.sun_path, sizeof at.sun_path, "%s/dead", bench->dir);
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof at), 0);
    close(fd);
    assert_int_equal(vipd_client_open(at.sun_path, &client), -ECONNREFUSED);
    assert_int_equal(unlink(at.sun_path), 0);
    vipd_client_close(NULL);
}

/* A stranger on the other side of the socket: one answer, whatever is asked. */
struct stranger
{
    int fd;
    const void *bytes;
    size_t len;
};

static void *answer_once(void *ud)
{
    struct stranger *stranger = ud;
    char request[4096];
    int fd = accept(stranger->fd, NULL, NULL);

    if (fd < 0 || recv(fd, request, sizeof request, 0) <= 0 ||
        send(fd, stranger->bytes, stranger->len, MSG_NOSIGNAL) < 0) {
        abort();
    }
    close(fd);
    return NULL;
}

static int ask_stranger(const char *dir, const void *bytes, size_t len)
{
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    struct stranger stranger = { .fd = socket(AF_UNIX, SOCK_STREAM, 0), .bytes = bytes, .len = len };
    struct vipd_client *client;
    struct vipd_reply *reply;
    pthread_t thread;

    snprintf(at.sun_path, sizeof at.sun_path, "%s/stranger", dir);
    assert_int_equal(bind(stranger.fd, (const struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(stranger.fd, 1), 0);
    pthread_create(&thread, NULL, answer_once, &stranger);
    assert_int_equal(vipd_client_open(at.sun_path, &client), 0);
    int r = vipd_call(client, "status", NULL, &(struct vipd_options){ .timeout_ms = 5000 }, &reply);
    pthread_join(thread, NULL);
    close(stranger.fd);
    unlink(at.sun_path);
    vipd_client_close(client);
    return r;
}

/* The newest `newest`, or what came since; how many that were. */
static uint32_t events(struct vipd_client *client, struct vipd_position *position, uint32_t newest)
{
    struct vipd_reply *reply;

    assert_int_equal(vipd_events(client, NULL, position, newest, &reply), 0);
    assert_int_equal(vipd_reply_code(reply), VIPD_DONE);
    uint32_t n = vipd_count(vipd_get(vipd_reply_result(reply), "rows"));
    assert_null(vipd_get(vipd_reply_result(reply), "missed"));
    vipd_reply_free(reply);
    return n;
}

static void test_events_go_on_where_they_were(void **state)
{
    struct bench *bench = *state;
    struct vipd_client *client = connect_test_client(bench), *other = connect_test_client(bench);
    struct vipd_position position = { 0 };
    struct vipd_reply *reply;

    assert_int_equal(events(client, &position, 0), 0);
    assert_true(position.begun);
    assert_int_equal(events(client, &position, 0), 0);
    assert_int_equal(call_and_get_code(other, "vip.add", build_vip_add_args(1, 2), NULL, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    stop_test_daemon(bench);
    assert_int_equal(vipd_events(client, NULL, &position, 0, &reply), -ENOENT);
    start_test_daemon(bench);
    uint32_t n = events(client, &position, 0);
    assert_true(n >= 2); /* added, and perhaps moved */
    uint64_t at = position.number;
    assert_int_equal(call_and_get_code(other, "vip.del", build_vip_name_args("2001:db8::1:1"), NULL, &reply), VIPD_DONE);
    vipd_reply_free(reply);
    assert_true(events(client, &position, 0) >= 1 && position.number > at);
    position = (struct vipd_position){ 0 };
    assert_int_equal(events(client, &position, 2), 2);
    vipd_client_close(other);
    vipd_client_close(client);
}

static void test_strangers(void **state)
{
    struct bench *bench = *state;

    assert_int_equal(ask_stranger(bench->dir, "HTTP/1.1 400 Bad Request\r\n", 26), -EPROTO); /* a huge length */
    assert_int_equal(ask_stranger(bench->dir, "\0\0\0\0", 4), -EPROTO);
    assert_int_equal(ask_stranger(bench->dir, "\0\0\0\3abc", 7), -EPROTO);
    assert_int_equal(ask_stranger(bench->dir, "\0\0\0\1\x80", 5), -EPROTO);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_call_and_refusal, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_wait_until_it_is_real, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_wait_times_out_and_says_why, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_no_leader_is_survived, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_a_lost_answer_is_asked_again, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_the_daemon_is_restarted, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_no_answer, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_what_is_unknown_is_called_so, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_what_was_unknown_once_stays_so, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_a_change_may_take_as_long_as_its_client_waits, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_a_reading_is_never_unknown, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_lists_come_whole, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_a_list_that_is_old_in_part_says_so, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_events_go_on_where_they_were, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_what_cannot_be_reached, set_up_test_daemon, tear_down_test_daemon),
        cmocka_unit_test_setup_teardown(test_strangers, set_up_test_daemon, tear_down_test_daemon),
    };
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
