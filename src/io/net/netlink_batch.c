#include "io/net/netlink_batch.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include <linux/ip.h>

#include "io/net/device.h"
#include "io/net/interface_config.h"

#define PROMOTE_SECONDARIES "promote_secondaries"
#define NS_PER_MS 1000000
/* No other request runs while a batch waits for local routes, so that wait has a limit. */
#define LOCAL_ROUTE_WAIT_MAX_MS 2000
#define LOCAL_ROUTE_PAUSE_MIN_US 50
#define LOCAL_ROUTE_PAUSE_MAX_US 2000

bool netlink_batch_has_deleted(int result)
{
    return result == 0 || result == -EADDRNOTAVAIL || result == -ENODEV || result == -ENXIO ||
           result == -ESRCH;
}

int netlink_batch_begin(struct netlink *nl)
{
    int err = netlink_sync(nl);

    if (err < 0) {
        return err;
    }
    nl->submission.sock = &nl->requests;
    return 0;
}

static bool has_secondary_addresses(const struct mirror *mirror, const struct mirror_address *primary)
{
    const struct prefix subnet = {.addr = primary->peer, .len = primary->len};

    if (primary->addr.family != 4 || primary->secondary || primary->len == addr_bits(&primary->addr)) {
        return false; /* Most VIPs are /32 or /128 addresses, which cannot have secondary addresses. */
    }
    FOR_ADDRESSES(entry, mirror) {
        if (entry->secondary && entry->ifindex == primary->ifindex && entry->len == primary->len &&
            prefix_contains(&subnet, &entry->peer)) {
            return true;
        }
    }
    return false;
}

/* Returns whether the address is a new IPv6 address for which no interim route accepts packets. */
static bool lacks_ipv6_local_route(const struct netlink *nl, const struct mirror_address *address)
{
    if (address->addr.family != 6 || netlink_has_interim_route(nl, &address->addr)) {
        return false;
    }
    FOR_ENTRIES_OF(entry, &nl->mirror, &address->addr) {
        if (entry->ifindex == address->ifindex) {
            return false;
        }
    }
    return true;
}

void netlink_batch_append(struct netlink *nl, enum rtsock_act act, const struct mirror_address *address,
                          uint32_t valid_s)
{
    if (nl->submission.n == RTSOCK_BATCH) {
        /*
         * The request is dropped. Only deletions can overflow a batch, and the next round of deletions finds
         * the address again.
         */
        return;
    }
    nl->submission.requests[nl->submission.n] = (struct rtsock_request){
        .act = act,
        .address = *address,
        .valid_s = valid_s,
        .has_secondaries = act == RTSOCK_DELETE && has_secondary_addresses(&nl->mirror, address),
        .awaits_local_route = act == RTSOCK_REPLACE && lacks_ipv6_local_route(nl, address),
        .result = -EBUSY,
    };
    nl->submission.n++;
}

static int set_promote_secondaries(int ifindex, bool enabled)
{
    const struct link_ipv4_setting setting = {IPV4_DEVCONF_PROMOTE_SECONDARIES, enabled};

    return link_config_set_ipv4_sysctls(ifindex, &setting, 1, NULL);
}

/* The interfaces on which promote_secondaries is enabled for one batch. */
struct promotions
{
    int n;
    int ifindex[RTSOCK_BATCH];
};

/* Deleting the primary IPv4 address of a subnet deletes all other addresses of that subnet, unless the
 * interface has promote_secondaries. This function enables that setting where the batch needs it. Returns 0
 * or -errno. */
static int enable_promote_secondaries(const struct submission *submission, struct promotions *enabled)
{
    for (int i = 0; i < submission->n; i++) {
        int ifindex = submission->requests[i].address.ifindex;
        char dev[IF_NAMESIZE];

        if (!submission->requests[i].has_secondaries || if_indextoname((unsigned)ifindex, dev) == NULL) {
            continue;
        }
        if (device_read_effective_sysctl(dev, PROMOTE_SECONDARIES) > '0') {
            continue;
        }
        int err = set_promote_secondaries(ifindex, true);
        if (err < 0 && err != -ENODEV) {
            return err;
        }
        enabled->ifindex[enabled->n] = ifindex;
        enabled->n++;
    }
    return 0;
}

/* Returns whether the kernel has the IPv6 address, but not yet its local route. */
static bool is_local_route_pending(struct rtsock *sock, const struct mirror_address *address)
{
    struct mirror_address found;

    if (route_is_local(&address->addr, address->ifindex)) {
        return false;
    }
    return rtsock_lookup6(sock, &address->addr, address->ifindex, &found) == 0;
}

/*
 * The kernel acknowledges a new IPv6 address before a work queue has added its local route. Until then, a
 * router forwards the VIP's packets, and conntrack keeps that decision for as long as a UDP client sends.
 */
static void wait_for_local_routes(const struct submission *submission)
{
    const uint64_t deadline_ns = uv_hrtime() + (uint64_t)LOCAL_ROUTE_WAIT_MAX_MS * NS_PER_MS;
    useconds_t pause_us = LOCAL_ROUTE_PAUSE_MIN_US;

    FOR_FIRST(request, submission->requests, submission->n) {
        if (!request->awaits_local_route || request->result != 0) {
            continue;
        }
        while (is_local_route_pending(submission->sock, &request->address)) {
            if (uv_hrtime() >= deadline_ns) {
                return;
            }
            (void)usleep(pause_us);
            pause_us = MIN(2 * pause_us, LOCAL_ROUTE_PAUSE_MAX_US);
        }
    }
}

/* Sends a struct submission to the kernel, in the requester's thread. Returns 0 or -errno. */
static int send_address_batch(void *arg)
{
    struct submission *submission = arg;
    struct promotions enabled = {.n = 0};
    int err = enable_promote_secondaries(submission, &enabled);

    if (err == 0) {
        err = rtsock_submit(submission->sock, submission->requests, submission->n);
    }
    for (int i = 0; i < enabled.n; i++) {
        /* Resetting the sysctl fails only if the interface is gone. */
        (void)set_promote_secondaries(enabled.ifindex[i], false);
    }
    if (err == 0) {
        wait_for_local_routes(submission);
    }
    return err;
}

/* Updates the netlink cache with the result of one request. Returns whether the request has succeeded. */
static bool apply_result_to_cache(struct netlink *nl, const struct rtsock_request *request)
{
    switch (request->act) {
    case RTSOCK_REPLACE:
    case RTSOCK_RENEW:
        if (request->result != 0) {
            return false;
        }
        netlink_take_address(nl, &request->address, false);
        return true;
    case RTSOCK_DELETE:
        if (!netlink_batch_has_deleted(request->result)) {
            return false;
        }
        netlink_take_address(nl, &request->address, true);
        return true;
    case RTSOCK_ADD_ROUTE:
        /* If the reply is missing, the route may exist. */
        if (request->result != 0 && request->result != -ETIMEDOUT) {
            addr_set_remove(&nl->interim_routes, &request->address.addr);
        }
        return request->result == 0;
    case RTSOCK_DELETE_ROUTE:
        if (!netlink_batch_has_deleted(request->result)) {
            return false;
        }
        addr_set_remove(&nl->interim_routes, &request->address.addr);
        netlink_queue_change(nl, &request->address, false);
        return true;
    }
    abort();
}

/* Updates the netlink cache with the successful requests of a batch, and ends the batch. */
static void apply_batch_results_to_cache(struct netlink *nl, const struct submission *submission, int err)
{
    FOR_FIRST(request, submission->requests, submission->n) {
        if (!apply_result_to_cache(nl, request)) {
            /*
             * The request may have failed because the interface has changed, for example because IPv6 was
             * disabled.
             */
            nl->links_dirty = true;
        }
    }
    if (err < 0) {
        nl->stale = true;
    }
    nl->submission.n = 0;
}

static void on_batch_completed_after_timeout(void *ud, void *arg, int err)
{
    struct netlink *nl = ud;
    const struct submission *submission = arg;

    apply_batch_results_to_cache(nl, submission, err);
    netlink_resume(nl);
    FOR_FIRST(request, submission->requests, submission->n) {
        netlink_queue_change(nl, &request->address, false);
    }
    netlink_arm(nl);
}

int netlink_batch_submit(struct netlink *nl)
{
    struct submission *submission = &nl->submission;
    size_t size =
        offsetof(struct submission, requests) + (size_t)submission->n * sizeof *submission->requests;
    int err = 0;

    if (submission->n > 0) {
        err = requester_run_request(nl->config.requester, send_address_batch, submission, size);
    }
    if (!requester_is_overdue_or_busy(err)) {
        apply_batch_results_to_cache(nl, submission, err);
        netlink_arm(nl);
        if (err < 0) {
            return err;
        }
        return netlink_sync(nl);
    }
    FOR_FIRST(request, submission->requests, submission->n) {
        request->result = err;
    }
    if (err == REQUESTER_LATE) {
        netlink_pause(nl, on_batch_completed_after_timeout);
    } else {
        submission->n = 0;
    }
    return err;
}

int netlink_batch_process_within_budget(struct netlink *nl, struct netlink_item *items, int n,
                                        uint32_t valid_s, uint32_t budget_ms, uint64_t first_slice_items,
                                        void (*process_slice)(struct netlink *nl, struct netlink_item *items,
                                                              int n, uint32_t valid_s))
{
    uint64_t now_ns = uv_hrtime();
    const uint64_t deadline_ns = now_ns + (uint64_t)budget_ms * NS_PER_MS;
    uint64_t slice_items_max = first_slice_items;
    int n_done = 0;

    while (n_done < n && (n_done == 0 || now_ns < deadline_ns)) {
        const uint64_t started_ns = now_ns;
        const uint64_t n_slice = MIN((uint64_t)(n - n_done), slice_items_max);

        process_slice(nl, items + n_done, (int)n_slice, valid_s);
        n_done += (int)n_slice;
        now_ns = uv_hrtime();

        uint64_t remaining_ns = deadline_ns - MIN(now_ns, deadline_ns);
        uint64_t elapsed_ns = MAX(now_ns - started_ns, 1);
        uint64_t n_affordable = remaining_ns * n_slice / elapsed_ns;

        /*
         * Each slice is at most twice as large as the previous one, because the kernel gets slower as its
         * address list grows.
         */
        uint64_t growth_limit = MIN(2 * n_slice, RTSOCK_BATCH);
        slice_items_max = MIN(n_affordable, growth_limit);
        slice_items_max = MAX(slice_items_max, 1);
    }
    return n_done;
}
