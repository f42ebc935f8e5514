/* Tests whether this node's name server answers at its VIPs. See dns_at_vips.h. */

#include "daemon/checks/dns_at_vips.h"

#include <stdlib.h>

#include "daemon/vip/host.h"
#include "io/check/check.h"
#include "io/net/conntrack.h"
#include "io/net/sockaddr.h"
#include "table/target.h"

#define FAILURES_MIN 2 /* A VIP is reported after this many failed tests in a row. */

/* A NAT rule for incoming packets may bring the clients' queries to the server, and not the node's own. */
struct nat_search
{
    struct job job;
    struct conntrack_udp_clients clients;
    bool is_tracked; /* The host tracks connections, so it may have such a rule. */
};

/* The tests of one check. A test asks the VIP, and without an answer also the node's own address. */
struct dns_test
{
    struct dns_at_vips *tester;
    struct check_run *at_vip;
    struct check_run *at_own;
    struct check_spec spec; /* Its target is only the name. */
    uint16_t port;
    int slot; /* the VIP of the running or last test */
    struct addr vip;
    struct addr own;
    unsigned n_failures;
    struct nat_search search;
};

struct dns_at_vips
{
    const struct context *context;
    struct dns_test *tests[CHECKS_MAX];
    struct lacks mute;
};

struct dns_at_vips *dns_at_vips_new(const struct context *context)
{
    struct dns_at_vips *tester = daemon_alloc(sizeof *tester);

    tester->context = context;
    return tester;
}

void dns_at_vips_free(struct dns_at_vips *tester)
{
    FOR_ALL(test, tester->tests) {
        free(*test);
    }
    free(tester);
}

void dns_at_vips_close(struct dns_at_vips *tester)
{
    FOR_ALL(test, tester->tests) {
        if (*test != NULL) {
            check_abandon(&(*test)->at_vip);
            check_abandon(&(*test)->at_own);
            worker_cancel(tester->context->workers[WORKER_TABLES], &(*test)->search.job);
        }
    }
}

/* Returns whether the check asks a name server on this host. If so, *ret is its target. */
static bool parse_local_dns_check(const struct context *context, int check, struct target *ret)
{
    const struct check_spec *spec = &context->table->checks[check].spec;

    if (spec->kind != CHECK_DNS || target_parse(spec->kind, spec->target, ret) != NULL) {
        return false;
    }
    return ret->is_own_address || sockaddr_is_local(&ret->at.addr);
}

/* A service takes a VIP's queries elsewhere. */
static bool is_vip_to_test(const struct context *context, int slot, int check)
{
    const struct table *table = context->table;
    const struct vip *vip = &table->vips[slot];

    if (!vip_is_there(vip) || !has_bit(table_checks_of(table, vip), check)) {
        return false;
    }
    if (table_service_of_vip(table, slot) != NULL) {
        return false;
    }
    return netlink_has(context->netlink, &vip->address.addr);
}

static void set_mute(struct dns_at_vips *tester, int slot, bool is_mute)
{
    struct lacks next = {0};

    FOR_FIRST(other, tester->mute.vips, tester->mute.n) {
        if (*other != slot) {
            next.vips[next.n++] = *other;
        }
    }
    if (is_mute && next.n < DNS_MUTE_MAX) {
        next.vips[next.n++] = (uint16_t)slot;
    }
    if (next.n != tester->mute.n) {
        tester->mute = next;
        POST_EVENT(tester->context, EV_DNS_MUTE, .dns_mute = next);
    }
}

/* A server that lets the kernel choose the source of its replies works if that source is the VIP. */
static bool is_source_for_remote_clients(const struct addr *vip)
{
    const struct endpoint remote = {.addr = *host_get_sample_remote_address(vip), .port = 1};
    AUTO_CLOSE int fd = socket_to(NULL, &remote, SOCK_DGRAM); /* This sends no packet. */
    struct endpoint source;

    return fd >= 0 && sockaddr_own(fd, &source) == 0 && addr_equal(&source.addr, vip);
}

static void start_query(struct dns_test *test, struct check_run **run, const struct addr *server,
                        const struct check_ops *ops)
{
    const struct check_job job = {
        .spec = &test->spec, .backend = {.addr = *server, .port = test->port}, .dns_source = &test->own};

    /* Without memory, the next run of the check starts another test. */
    (void)!check_start(run, test->tester->context->loop, &job, ops, test);
}

/* Runs on the worker's thread. After an error, the search has found no clients, and so decides nothing. */
static void search_for_nat(void *data)
{
    struct nat_search *search = data;

    search->is_tracked = !conntrack_is_empty();
    if (search->is_tracked) {
        (void)!conntrack_find_udp_clients(&search->clients);
    }
}

static void on_nat_search_done(void *ud)
{
    const struct dns_test *test = ud;
    const struct nat_search *search = &test->search;

    if (search->clients.has_translated || !netlink_has(test->tester->context->netlink, &test->vip)) {
        set_mute(test->tester, test->slot, false);
    } else if (search->clients.has_plain || !search->is_tracked) {
        set_mute(test->tester, test->slot, true);
    }
}

static void start_nat_search(struct dns_test *test)
{
    test->search = (struct nat_search){
        .job = {.work = search_for_nat, .data = &test->search, .done = on_nat_search_done, .ud = test},
        .clients = {.destination = {.addr = test->vip, .port = test->port}, .own = test->own},
    };
    worker_queue(test->tester->context->workers[WORKER_TABLES], &test->search.job);
}

static void on_result_at_own_address(void *ud, const struct check_result *result)
{
    struct dns_test *test = ud;
    const struct context *context = test->tester->context;

    if (result->outcome != CHECK_PASSED || !netlink_has(context->netlink, &test->vip)) {
        test->n_failures = 0; /* The server may be down, or may be meant for this host alone. */
        return;
    }
    test->n_failures++;
    if (test->n_failures < FAILURES_MIN) {
        return;
    }
    test->n_failures = 0;
    if (is_source_for_remote_clients(&test->vip)) {
        set_mute(test->tester, test->slot, false);
    } else {
        start_nat_search(test);
    }
}

static void on_result_at_vip(void *ud, const struct check_result *result)
{
    static const struct check_ops OPS = {.on_result = on_result_at_own_address};
    struct dns_test *test = ud;

    switch (result->outcome) {
    case CHECK_PASSED:
    case CHECK_DENIED:
        test->n_failures = 0;
        set_mute(test->tester, test->slot, false);
        break;
    case CHECK_FAILED:
    case CHECK_TIMED_OUT:
        start_query(test, &test->at_own, &test->own, &OPS);
        break;
    case CHECK_NOT_RUN:
        break;
    }
}

/* Chooses the next VIP in turn, or the same one again after a failure. Returns false if there is none. */
static bool choose_vip(struct dns_test *test, int check)
{
    const struct context *context = test->tester->context;
    const struct node *self = context_find_node(context, context->self);
    int n_slots = context->table->vips_end;
    int first = test->n_failures > 0 ? test->slot : test->slot + 1;

    for (int i = 0; i < n_slots && self != NULL; i++) {
        int slot = (first + i) % n_slots;
        const struct addr *vip = context_vip_addr(context, slot);

        if (is_vip_to_test(context, slot, check) && node_address_beside(self, vip, &test->own)) {
            test->n_failures = addr_equal(vip, &test->vip) ? test->n_failures : 0;
            test->slot = slot;
            test->vip = *vip;
            return true;
        }
    }
    return false;
}

void dns_at_vips_test_next(struct dns_at_vips *tester, int check)
{
    static const struct check_ops OPS = {.on_result = on_result_at_vip};
    const struct check_spec *spec = &tester->context->table->checks[check].spec;
    struct target target;

    if (!parse_local_dns_check(tester->context, check, &target)) {
        return;
    }
    if (tester->tests[check] == NULL) {
        tester->tests[check] = HEAP_NEW(struct dns_test, 1);
    }
    struct dns_test *test = tester->tests[check];
    if (test == NULL || test->at_vip != NULL || test->at_own != NULL || job_is_pending(&test->search.job)) {
        return;
    }
    test->tester = tester;
    if (!choose_vip(test, check)) {
        return;
    }
    test->spec = (struct check_spec){.kind = CHECK_DNS, .timeout_ms = spec->timeout_ms};
    TEXT_PRINT(test->spec.target, "%.*s", (int)target.name_len, target.text);
    test->port = target.at.port;
    start_query(test, &test->at_vip, &test->vip, &OPS);
}

static bool is_still_tested(const struct context *context, int slot)
{
    struct target target;

    FOR_BITS(check, table_checks_of(context->table, &context->table->vips[slot])) {
        if (is_vip_to_test(context, slot, check) && parse_local_dns_check(context, check, &target)) {
            return true;
        }
    }
    return false;
}

void dns_at_vips_forget_stale(struct dns_at_vips *tester)
{
    const struct lacks mute = tester->mute;

    FOR_FIRST(slot, mute.vips, mute.n) {
        if (!is_still_tested(tester->context, *slot)) {
            set_mute(tester, *slot, false);
        }
    }
}
