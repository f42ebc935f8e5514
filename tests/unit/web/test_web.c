/* Tests the web server: its options, its API paths, its access control, the status fingerprint and its
 * connection limits. */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <netinet/in.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/cli.h"
#include "web/access.h"
#include "web/fingerprint.h"
#include "web/page.h"
#include "web/route.h"
#include "web/server.h"
#include "web/settings.h"

static void test_listen_addresses_are_parsed(void **state)
{
    static const struct
    {
        const char *text;
        const char *expected; /* the parsed endpoint; NULL if the text must be rejected */
        bool loopback;
    } cases[] = {
        {"127.0.0.1:7480", "127.0.0.1:7480", true},
        {"[::1]:80", "[::1]:80", true},
        {"localhost:8080", "127.0.0.1:8080", true},
        {"localhost", "127.0.0.1:7480", true},
        {"8080", "127.0.0.1:8080", true},
        {"10.0.0.1", "10.0.0.1:7480", false},
        {":8080", "[::]:8080", false},
        {"*:8080", "[::]:8080", false},
        {"0.0.0.0:80", "0.0.0.0:80", false},
        {"::1", "[::1]:7480", true},
        {"[2001:db8::1]", "[2001:db8::1]:7480", false},
        {"127.1.2.3:1", "127.1.2.3:1", true},
        {"", NULL, false},
        {"x", NULL, false},
        {"127.0.0.1:0", NULL, false},
        {"127.0.0.1:65536", NULL, false},
        {"localhostile:80", NULL, false},
        {":", NULL, false},
        {"70000", NULL, false},
        {"[::1", NULL, false},
    };
    char buf[ENDPOINT_TEXT_MAX];
    (void)state;

    for (size_t i = 0; i < countof(cases); i++) {
        struct endpoint endpoint;
        bool is_valid = settings_parse_listen_address(cases[i].text, &endpoint);
        if (is_valid != (cases[i].expected != NULL) ||
            (is_valid && strcmp(endpoint_format(&endpoint, buf), cases[i].expected) != 0)) {
            fail_msg("%s: %s", cases[i].text, is_valid ? buf : "refused");
        }
        assert_true(!is_valid || settings_is_loopback_address(&endpoint) == cases[i].loopback);
    }
}

static void test_public_address_requires_tls_and_passwords(void **state)
{
    struct web_settings settings = {.certificate = NULL};
    struct settings_error fault;
    (void)state;

    assert_true(settings_parse_listen_address("127.0.0.1:80", &settings.listen));
    assert_true(settings_validate(&settings, &fault));
    assert_true(settings_parse_listen_address("10.0.0.1:80", &settings.listen));
    assert_false(settings_validate(&settings, &fault));
    assert_non_null(strstr(fault.error, "a certificate and a password file"));
    assert_non_null(strstr(fault.hint, "--behind-proxy"));
    settings.passwords = "p";
    assert_false(settings_validate(&settings, &fault));
    assert_non_null(strstr(fault.error, "needs a certificate"));
    settings.certificate = "c";
    assert_false(settings_validate(&settings, &fault));
    assert_non_null(strstr(fault.hint, "--key"));
    settings.key = "k";
    assert_true(settings_validate(&settings, &fault));
    settings.passwords = NULL;
    assert_false(settings_validate(&settings, &fault));
    settings.behind_proxy = true;
    assert_true(settings_validate(&settings, &fault));
}

static void test_api_paths_map_to_commands(void **state)
{
    struct route route, other;
    (void)state;

    assert_true(web_route_find("/api/vips", &route));
    assert_string_equal(route.command, "vip list");
    assert_true(route_add_query_parameter(&route, "state", "held"));
    assert_false(route_add_query_parameter(&route, "stat", "held"));
    assert_false(route_add_query_parameter(&route, "state group", "held"));
    assert_false(route_add_query_parameter(&route, "", "held"));
    assert_true(web_route_find("/api/vips", &other));
    assert_false(route_equal(&route, &other));
    assert_true(route_add_query_parameter(&other, "state", "held"));
    assert_true(route_equal(&route, &other));
    assert_true(web_route_find("/api/metrics", &route));
    other = (struct route){.command = "metrics", .options = ROUTE_PLAIN_TEXT};
    assert_false(route_equal(&route, &other)); /* /api/metrics is JSON, and /metrics is Prometheus text. */
    assert_true(web_route_find("/api/explain/vip/10.0.0.1/24", &route)); /* A name may contain a slash. */
    assert_string_equal(route.args[0], "vip");
    assert_string_equal(route.args[1], "10.0.0.1/24");
    assert_true(web_route_find("/api/nodes/--force", &route)); /* A name is never read as an option. */
    assert_string_equal(route.args[0], "--force");
    static const char *const none[] = {"",
                                       "/",
                                       "/api",
                                       "/api/",
                                       "/api/vip",
                                       "/api/vips/",
                                       "/api/explain",
                                       "/api/explain/vip",
                                       "/api/explain/vip/",
                                       "/api/explain/x/y",
                                       "/api/drain",
                                       "/api/statusx",
                                       "api/status"};
    for (size_t i = 0; i < countof(none); i++) {
        assert_false(web_route_find(none[i], &route));
    }
}

/* Every API path maps to an existing read-only command, and that command has all the options that the path
 * accepts. */
static void test_api_paths_are_read_only(void **state)
{
    static const char *const harmless[] = {"status",    "list",    "show",   "history",  "events",
                                           "explain",   "plan",    "doctor", "settings", "leader",
                                           "revisions", "metrics", "version"};
    (void)state;

    commands_prepare();
    for (unsigned i = 0;; i++) {
        const char *command;
        const char *options;
        const char *path = route_get_api_path_at_index(i, &command, &options);
        if (path == NULL) {
            break;
        }
        const struct command *found = NULL;
        const char *last = strrchr(command, ' ') != NULL ? strrchr(command, ' ') + 1 : command;
        bool is_read_only = false;
        for (size_t n = 0; n < commands_n; n++) {
            if (streq(commands[n].words, command)) {
                found = &commands[n];
            }
        }
        for (size_t n = 0; n < countof(harmless); n++) {
            if (streq(harmless[n], last)) {
                is_read_only = true;
            }
        }
        if (found == NULL || found->changes || !is_read_only) {
            fail_msg("%s: %s", path, command);
        }
        for (const char *at = options; *at != '\0'; at += strspn(at, " ")) {
            size_t len = strcspn(at, " ");
            assert_non_null(arguments_spec(found, at, len, 0));
            at += len;
        }
    }
}

static void test_host_header_must_be_localhost_or_an_address(void **state)
{
    static const char *const good[] = {"localhost",      "localhost:7480", "LOCALHOST:1", "vipd.localhost:80",
                                       "127.0.0.1:7480", "[::1]:7480",     "[::1]",       "10.1.2.3"};
    static const char *const bad[] = {"evil.example",
                                      "evil.example:7480",
                                      "localhost.evil.example",
                                      "notlocalhost",
                                      "127.0.0.1.evil.example",
                                      "",
                                      "[",
                                      "[x]",
                                      ":80"};
    (void)state;

    assert_true(access_allows_host_header(NULL));
    for (size_t i = 0; i < countof(good); i++) {
        assert_true(access_allows_host_header(good[i]));
    }
    for (size_t i = 0; i < countof(bad); i++) {
        if (access_allows_host_header(bad[i])) {
            fail_msg("%s is let in", bad[i]);
        }
    }
}

/* This is the hash of the password "secret", from `openssl passwd -5 -salt abcdefgh secret`. */
#define HASH "$5$abcdefgh$gruCpC7VkOTspMQTTSAR8mtlO9Upms.fwqE5y16JVM."

static void test_password_file_is_parsed_and_enforced(void **state)
{
    static struct users users;
    const uint64_t now = 10000000;
    (void)state;

    assert_int_equal(users_parse_file("", &users), 1);
    assert_int_equal(users_parse_file("# nobody\n", &users), 2);
    assert_int_equal(users_parse_file("ops:" HASH "\nplain:secret\n", &users), 2);
    assert_int_equal(users_parse_file("ops\n", &users), 1);
    assert_int_equal(users_parse_file("# us\n\nops:" HASH "\r\nroot:" HASH ":1:2\n", &users), 0);
    assert_int_equal(users.n, 2);
    assert_string_equal(users.user[0].hash, HASH);
    assert_int_equal(users_parse_file("  \n ops:" HASH " \t\n\n", &users), 0);
    assert_int_equal(users.n, 1);
    assert_string_equal(users.user[0].name, "ops");
    assert_string_equal(users.user[0].hash, HASH);
    assert_int_equal(users_parse_file("# us\n\nops:" HASH "\r\nroot:" HASH ":1:2\n", &users), 0);
    assert_int_equal(users_authenticate(&users, 1, NULL, NULL, NULL, now), ACCESS_DENIED);
    assert_int_equal(users_authenticate(&users, 1, "Basic A", "ops", "wrong", now), ACCESS_DENIED);
    assert_int_equal(users_authenticate(&users, 1, "Basic B", "ops", "secret", now + 1), ACCESS_LOCKED_OUT);
    assert_int_equal(users_authenticate(&users, 1, "Basic B", "ops", "secret", now + ACCESS_LOCKOUT_US),
                     ACCESS_GRANTED);
    assert_int_equal(users_authenticate(&users, 1, "Basic C", "nobody", "secret", now + ACCESS_LOCKOUT_US),
                     ACCESS_DENIED);
    /*
     * The lockout does not affect an Authorization header that was verified earlier and is cached, nor does
     * it affect another client.
     */
    assert_int_equal(users_authenticate(&users, 1, "Basic B", "ops", "secret", now + ACCESS_LOCKOUT_US),
                     ACCESS_GRANTED);
    assert_int_equal(users_authenticate(&users, 2, "Basic D", "root", "secret", now + ACCESS_LOCKOUT_US),
                     ACCESS_GRANTED);
}

static void test_all_clients_are_locked_out_when_many_guess_passwords(void **state)
{
    static struct users users;
    const uint64_t now = 10000000;
    (void)state;

    assert_int_equal(users_parse_file("ops:" HASH "\n", &users), 0);
    for (unsigned client = 1; client <= ACCESS_LOCKOUT_SLOTS; client++) {
        assert_int_equal(users_authenticate(&users, client, "Basic A", "ops", "wrong", now + client),
                         ACCESS_DENIED);
    }
    assert_int_equal(users_authenticate(&users, 99, "Basic A", "ops", "wrong", now + 10), ACCESS_LOCKED_OUT);
    assert_int_equal(users_authenticate(&users, 99, "Basic A", "ops", "secret", now + 10 + ACCESS_LOCKOUT_US),
                     ACCESS_GRANTED);
}

static void test_status_fingerprint_ignores_times_and_counters(void **state)
{
    char one[FINGERPRINT_SIZE], other[FINGERPRINT_SIZE];
    (void)state;

    fingerprint_compute_for_status("{\"nodes\": [{\"lease_ms\": 10, \"vips\": 1}], \"counters\": {\"a\": 1}}",
                                   one);
    fingerprint_compute_for_status("{\"nodes\": [{\"lease_ms\": 2, \"vips\": 1}], \"counters\": {\"a\": 2}}",
                                   other);
    assert_string_equal(one, other);
    fingerprint_compute_for_status("{\"nodes\": [{\"lease_ms\": 2, \"vips\": 2}], \"counters\": {\"a\": 2}}",
                                   other);
    assert_string_not_equal(one, other);
    fingerprint_compute_for_status(
        "{\"text\": \"node b2 is down since 08:04:50 (not heard for 3s)\", \"since_ms\": 17}", one);
    fingerprint_compute_for_status(
        "{\"text\": \"node b2 is down since 08:04:50 (not heard for 12s)\", \"since_ms\": 18}", other);
    assert_string_equal(one, other);
    fingerprint_compute_for_status("{\"owner\": \"b2\"}", one);
    fingerprint_compute_for_status("{\"owner\": \"b3\"}", other);
    assert_string_not_equal(one, other);
    fingerprint_compute_for_status("{\"lease_ms\": ", one);
    fingerprint_compute_for_status("", one);
}

static void test_page_is_self_contained_and_has_a_security_policy(void **state)
{
    (void)state;
    assert_int_equal(strlen(page_html), page_html_len);
    assert_null(strstr(page_html, "{{"));
    assert_null(strstr(page_html, "innerHTML"));
    assert_null(strstr(page_html, "https://"));
    assert_non_null(strstr(page_get_security_policy(), "default-src 'none'; style-src 'sha256-"));
}

#define RESPONSE_TIMEOUT_S 10

static int connect_from_address(const struct sockaddr_in *server, uint32_t from)
{
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(from)};
    struct timeval timeout = {.tv_sec = RESPONSE_TIMEOUT_S};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(fd >= 0);
    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&own, sizeof own), 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)server, sizeof *server), 0);
    return fd;
}

/* Starts a server, and opens n_silent idle connections to it from 127.0.0.1. Returns whether a request from
 * the address `client` then gets a response. */
static bool is_served_despite_idle_connections(bool behind_proxy, size_t n_silent, uint32_t client)
{
    struct web_settings settings = {.socket = "/nonexistent/vipd.sock", .behind_proxy = behind_proxy};
    struct server_resources resources = {
        .settings = &settings, .listen_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    static const char REQUEST[] = "GET / HTTP/1.0\r\nHost: localhost\r\n\r\n";
    socklen_t len = sizeof at;
    int silent[CONNECTIONS_WEB_MAX];
    char answer[16];

    assert_true(settings_parse_listen_address("127.0.0.1", &settings.listen));
    assert_int_equal(bind(resources.listen_fd, (const struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(getsockname(resources.listen_fd, (struct sockaddr *)&at, &len), 0);
    assert_int_equal(listen(resources.listen_fd, CONNECTIONS_WEB_MAX), 0);
    pid_t server = fork();
    if (server == 0) {
        _exit(server_run(&resources) < 0);
    }
    assert_true(server > 0);
    for (size_t i = 0; i < n_silent; i++) {
        silent[i] = connect_from_address(&at, INADDR_LOOPBACK);
    }
    int fd = connect_from_address(&at, client);
    bool answered = false;
    if (send(fd, REQUEST, strlen(REQUEST), MSG_NOSIGNAL) > 0) {
        ssize_t len_received = recv(fd, answer, sizeof answer, 0);
        answered = len_received == sizeof answer && memcmp(answer, "HTTP/1.", 7) == 0;
    }
    close(fd);
    for (size_t i = 0; i < n_silent; i++) {
        close(silent[i]);
    }
    close(resources.listen_fd);
    assert_int_equal(kill(server, SIGKILL), 0);
    assert_int_equal(waitpid(server, NULL, 0), server);
    return answered;
}

static void test_idle_connections_of_one_client_do_not_block_others(void **state)
{
    (void)state;
    assert_true(is_served_despite_idle_connections(false, CONNECTIONS_WEB_MAX, INADDR_LOOPBACK + 1));
    assert_false(is_served_despite_idle_connections(false, CONNECTIONS_CLIENT_MAX, INADDR_LOOPBACK));
    /* Behind a proxy, all connections come from one address, so the limit per address does not apply. */
    assert_true(is_served_despite_idle_connections(true, CONNECTIONS_CLIENT_MAX, INADDR_LOOPBACK));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_listen_addresses_are_parsed),
        cmocka_unit_test(test_public_address_requires_tls_and_passwords),
        cmocka_unit_test(test_api_paths_map_to_commands),
        cmocka_unit_test(test_api_paths_are_read_only),
        cmocka_unit_test(test_host_header_must_be_localhost_or_an_address),
        cmocka_unit_test(test_password_file_is_parsed_and_enforced),
        cmocka_unit_test(test_all_clients_are_locked_out_when_many_guess_passwords),
        cmocka_unit_test(test_idle_connections_of_one_client_do_not_block_others),
        cmocka_unit_test(test_status_fingerprint_ignores_times_and_counters),
        cmocka_unit_test(test_page_is_self_contained_and_has_a_security_policy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
