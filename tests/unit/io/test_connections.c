/* Resetting connections, against a real kernel. */

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "netns.h"

#include "io/net/connections.h"

#define PORT 7001

static int make_addresses(void **state)
{
    (void)state;
    (void)netns_new();
    sh("ip link set lo up && ip addr add 10.0.0.1/32 dev lo && ip addr add 10.0.0.2/32 dev lo && ip addr add 10.0.0.9/32 dev lo && "
       "ip addr add 2001:db8::1/128 dev lo nodad && ip addr add 2001:db8::9/128 dev lo nodad");
    /* the kernel makes their routes a moment later */
    sh("for i in 1 9; do timeout 10 sh -c \"until ip -6 route get 2001:db8::$i | grep -q ^local; do :; done\" || exit; done");
    int err = connections_can_reset();
    if (err == -EOPNOTSUPP) {
        printf("skipped: this kernel has no CONFIG_INET_DIAG_DESTROY\n");
        skip();
    }
    assert_int_equal(err, 0);
    return 0;
}

/* An address of IPv6 sockets, IPv4 ones mapped. */
static struct sockaddr_in6 at(const char *text, int port)
{
    struct sockaddr_in6 to = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)};
    assert_int_equal(inet_pton(AF_INET6, text, &to.sin6_addr), 1);
    return to;
}

static int listening(int port)
{
    struct sockaddr_in6 to = at("::", port);
    int fd = socket(AF_INET6, SOCK_STREAM, 0), off = 0;
    assert_int_equal(setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)), 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&to, sizeof(to)), 0);
    assert_int_equal(listen(fd, 1024), 0);
    return fd;
}

/* From another address than any that is reset. */
static int connected(int family, const char *to, int port)
{
    struct sockaddr_in to4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    struct sockaddr_in6 to6;
    int fd = socket(family, SOCK_STREAM, 0);
    assert_true(fd >= 0);
    if (family == AF_INET) {
        struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(0x0a000009)};
        assert_int_equal(bind(fd, (struct sockaddr *)&from, sizeof(from)), 0);
        assert_int_equal(inet_pton(AF_INET, to, &to4.sin_addr), 1);
        assert_int_equal(connect(fd, (struct sockaddr *)&to4, sizeof(to4)), 0);
    } else {
        to6 = at("2001:db8::9", 0);
        assert_int_equal(bind(fd, (struct sockaddr *)&to6, sizeof(to6)), 0);
        to6 = at(to, port);
        assert_int_equal(connect(fd, (struct sockaddr *)&to6, sizeof(to6)), 0);
    }
    return fd;
}

static int accepted(int listener)
{
    int fd = accept(listener, NULL, NULL);
    assert_true(fd >= 0);
    return fd;
}

/* 0: nothing has come; else ECONNRESET and the like. */
static int ended(int fd)
{
    char byte;
    ssize_t n = recv(fd, &byte, 1, MSG_DONTWAIT);
    return n >= 0 ? -1 : errno == EAGAIN ? 0 : errno;
}

/* How many were. */
static uint32_t reset(const char *const *texts, uint32_t n)
{
    struct connections_result result;
    struct addr addrs[64];
    for (uint32_t i = 0; i < n; i++) {
        addrs[i] = address(texts[i]);
    }
    struct connection_list connections = {};
    connections_reset(addrs, n, &result, &connections);
    free(connections.items);
    assert_int_equal(connections.n_items, result.reset);
    assert_int_equal(result.err, 0);
    assert_int_equal(result.failed, 0);
    return result.reset;
}

/* Of IPv4, of IPv4 on a socket of IPv6, and of IPv6; others stay, and so does the listener. */
static void just_those_of_the_address(void **state)
{
    (void)state;
    int listener = listening(PORT);
    int four = connected(AF_INET, "10.0.0.1", PORT), four_here = accepted(listener);
    int other = connected(AF_INET, "10.0.0.2", PORT), other_here = accepted(listener);
    int six = connected(AF_INET6, "2001:db8::1", PORT), six_here = accepted(listener);

    assert_int_equal(reset((const char *const[]){"10.0.0.1"}, 1), 1);
    assert_int_equal(ended(four), ECONNRESET);
    assert_int_equal(ended(four_here), ECONNABORTED);
    assert_int_equal(ended(other), 0);
    assert_int_equal(ended(other_here), 0);
    assert_int_equal(ended(six), 0);

    assert_int_equal(reset((const char *const[]){"2001:db8::1"}, 1), 1);
    assert_int_equal(ended(six), ECONNRESET);
    assert_int_equal(ended(other), 0);

    int again = connected(AF_INET, "10.0.0.1", PORT);
    assert_int_equal(ended(again), 0);
    const int all[] = {listener, four, four_here, other, other_here, six, six_here, again};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        close(all[i]);
    }
}

/* With more addresses than the kernel is asked to look for, and with each number up to that. */
static void any_number_of_addresses(void **state)
{
    (void)state;
    int listener = listening(PORT);
    const char *texts[40];
    char words[40][32];

    for (uint32_t n = 1; n <= 40; n += n < 18 ? 1 : 11) {
        int client = connected(AF_INET, "10.0.0.1", PORT), here = accepted(listener);
        int other = connected(AF_INET, "10.0.0.2", PORT), other_here = accepted(listener);
        for (uint32_t i = 0; i < n; i++) {
            snprintf(words[i], sizeof(words[i]), i % 3 == 2 ? "2001:db8:1::%u" : "10.9.9.%u", i + 1);
            texts[i] = i == n / 2 ? "10.0.0.1" : words[i];
        }
        assert_int_equal(reset(texts, n), 1);
        assert_int_equal(ended(client), ECONNRESET);
        assert_int_equal(ended(other), 0);
        close(client);
        close(here);
        close(other);
        close(other_here);
    }
    close(listener);
}

static void nothing_to_reset(void **state)
{
    (void)state;

    assert_int_equal(reset((const char *const[]){"10.0.0.1", "10.0.0.2", "2001:db8::1"}, 3), 0);
}

/* Thousands. */
static void many(void **state)
{
    enum { N = 4000 };
    static int fds[2 * N];
    (void)state;
    struct rlimit limit = {.rlim_cur = 3 * N, .rlim_max = 3 * N};

    if (setrlimit(RLIMIT_NOFILE, &limit) < 0) {
        printf("skipped: this host does not permit so many open files\n");
        skip();
    }
    int listener = listening(PORT);
    for (int i = 0; i < N; i++) {
        fds[2 * i] = connected(AF_INET, "10.0.0.1", PORT);
        fds[2 * i + 1] = accepted(listener);
    }
    uint64_t start = uv_hrtime();
    assert_int_equal(reset((const char *const[]){"10.0.0.1"}, 1), N);
    printf("    %d connections reset in %.1f ms\n", N, (double)(uv_hrtime() - start) / 1e6);
    for (int i = 0; i < N; i++) {
        assert_int_equal(ended(fds[2 * i]), ECONNRESET);
        close(fds[2 * i]);
        close(fds[2 * i + 1]);
    }
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(just_those_of_the_address, make_addresses),
        cmocka_unit_test_setup(any_number_of_addresses, make_addresses),
        cmocka_unit_test_setup(nothing_to_reset, make_addresses),
        cmocka_unit_test_setup(many, make_addresses),
    };

    if (!netns_available()) {
        return EXIT_SKIPPED;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
