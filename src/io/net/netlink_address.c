/* Adds, renews and deletes the addresses of VIPs in the kernel, and their interim routes. */

#include <errno.h>

#include "io/net/interim_route.h"
#include "io/net/netlink_batch.h"
#include "io/process/clock.h"

/* A deletion is repeated, because another program may add the address again. */
#define DELETE_RETRIES_MAX 3
/*
 * Addresses are added and deleted in slices, to keep to a time budget. The first slice has this many,
 * because the time per address is not known yet.
 */
#define FIRST_SLICE_ITEMS 8
#define FIRST_SLICE_ROUTES 128 /* A route takes microseconds, however many there are. */
#define LIFETIME_FOREVER_S UINT32_MAX
/* Renewals that take this long have waited for the kernel's rtnl lock. */
constexpr uint64_t SLOW_RENEWALS_MS = 500;

/* ------------------------------------------------------------------ additions */

/* Validates an item, and appends the request that adds its address to the batch. Returns 0 if the request was
 * appended, and otherwise the item's result: NETLINK_NO_LINK, NETLINK_FOREIGN or -errno. */
static int append_addition_to_batch(struct netlink *nl, const struct netlink_item *item, uint32_t valid_s)
{
    const struct addr *addr = &item->address.addr;
    const struct mirror_link *link = netlink_link(nl, item->dev);

    if (nl->sealed) {
        return -ESHUTDOWN;
    }
    if (addr->family != 4 && addr->family != 6) {
        return -EINVAL;
    }
    if (valid_s == 0 || valid_s == LIFETIME_FOREVER_S) {
        return -EINVAL;
    }
    if (link == NULL) {
        return NETLINK_NO_LINK;
    }
    if (link->loopback) {
        return -EINVAL;
    }
    const struct mirror_address desired = netlink_desired_entry(nl, item, link);
    FOR_ENTRIES_OF(entry, &nl->mirror, addr) {
        if (!entry->marked) {
            return NETLINK_FOREIGN;
        }
    }
    FOR_ENTRIES_OF(entry, &nl->mirror, &desired.addr) {
        if (entry->ifindex == link->ifindex && entry->zone != desired.zone) {
            /* Another link-local VIP has this address, under another name of the same interface. */
            return -EEXIST;
        }
    }
    /* An address that exists is only renewed. If it has a wrong prefix length or other outdated attributes,
     * netlink_convert() corrects them later. */
    const struct mirror_address *current = mirror_find(&nl->mirror, addr);
    bool exists = current && current->ifindex == link->ifindex;
    netlink_batch_append(nl, RTSOCK_REPLACE, exists ? current : &desired, MAX(valid_s, item->min_lifetime_s));
    return 0;
}

static void add_chunk_of_addresses(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s)
{
    const struct rtsock_request *request = nl->submission.requests;
    int err = netlink_batch_begin(nl);

    if (err < 0) {
        FOR_FIRST(item, items, n) {
            item->result = err;
        }
    } else {
        FOR_FIRST(item, items, n) {
            item->result = append_addition_to_batch(nl, item, valid_s);
        }
        (void)netlink_batch_submit(nl); /* Each request carries its own result. */
    }
    FOR_FIRST(item, items, n) {
        if (item->result == 0) {
            item->result = request->result;
            item->reason = request->reason;
            request++;
        }
        if (item->result == -ENODEV) {
            item->result = NETLINK_NO_LINK;
        }
    }
}

int netlink_add(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s, uint32_t budget_ms)
{
    return netlink_batch_process_within_budget(nl, items, n, valid_s, budget_ms, FIRST_SLICE_ITEMS,
                                               add_chunk_of_addresses);
}

/*
 * Appends the requests that change the prefix length, scope or list position of an IPv4 address. The kernel
 * cannot change these in place, so the address is deleted and added again. Meanwhile a placeholder keeps it
 * on the interface, with its routes and sockets. The placeholder is the same address with another peer
 * address, which makes it a separate entry.
 */
static void append_ipv4_delete_and_readd_to_batch(struct netlink *nl, const struct mirror_address *current,
                                                  const struct mirror_address *desired, uint32_t valid_s)
{
    /* The placeholder's peer is the IPv4 dummy address of RFC 7600. */
    static const struct addr PLACEHOLDER_PEER = {.family = 4, .bytes = {192, 0, 0, 8}};
    struct mirror_address placeholder = *desired;

    placeholder.peer = PLACEHOLDER_PEER;
    placeholder.len = addr_bits(&placeholder.addr);
    if (addr_equal(&current->peer, &PLACEHOLDER_PEER)) {
        placeholder = *current; /* An earlier attempt was interrupted and has left the placeholder. */
    } else {
        netlink_batch_append(nl, RTSOCK_REPLACE, &placeholder, valid_s);
        netlink_batch_append(nl, RTSOCK_DELETE, current, 0);
    }
    netlink_batch_append(nl, RTSOCK_REPLACE, desired, valid_s);
    netlink_batch_append(nl, RTSOCK_DELETE, &placeholder, 0);
}

void netlink_convert(struct netlink *nl, struct netlink_item *item, uint32_t valid_s)
{
    if (nl->sealed) {
        item->result = -ESHUTDOWN;
        return;
    }
    item->result = netlink_batch_begin(nl);
    if (item->result < 0 || netlink_check_form(nl, item) != NETLINK_FORM_NEEDS_CONVERTING) {
        return;
    }
    const struct mirror_address desired = netlink_desired_entry(nl, item, netlink_link(nl, item->dev));
    if (desired.addr.family == 4) {
        append_ipv4_delete_and_readd_to_batch(nl, mirror_find(&nl->mirror, &desired.addr), &desired, valid_s);
    } else {
        netlink_batch_append(nl, RTSOCK_REPLACE, &desired, valid_s);
    }

    int n_sent = nl->submission.n;
    item->result = netlink_batch_submit(nl);
    for (int i = 0; i < n_sent && item->result == 0; i++) {
        item->result = nl->submission.requests[i].result;
        item->reason = nl->submission.requests[i].reason;
    }
}

void netlink_seal(struct netlink *nl)
{
    nl->sealed = true;
}

/* ------------------------------------------------------------------ interim routes */

static void append_route_request_to_batch(struct netlink *nl, enum rtsock_act act, const struct addr *addr,
                                          int ifindex)
{
    const struct mirror_address route = {
        .addr = *addr, .len = addr_bits(addr), .ifindex = ifindex, .marked = true};

    netlink_batch_append(nl, act, &route, 0);
}

static void add_chunk_of_routes(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s)
{
    if (nl->sealed || requester_has_overdue_request(nl->config.requester) || netlink_batch_begin(nl) < 0) {
        return;
    }
    FOR_FIRST(item, items, n) {
        const struct addr *addr = &item->address.addr;
        const struct mirror_link *link = netlink_link(nl, item->dev);

        if (link == NULL || link->loopback || link->in_vrf || netlink_has(nl, addr)) {
            continue;
        }
        if (addr_set_add(&nl->interim_routes, addr) == 0) {
            append_route_request_to_batch(nl, RTSOCK_ADD_ROUTE, addr, link->ifindex);
        }
    }
    (void)netlink_batch_submit(nl); /* The netlink cache records the outcome. */
}

int netlink_add_interim_routes(struct netlink *nl, struct netlink_item *items, int n, uint32_t budget_ms)
{
    return netlink_batch_process_within_budget(nl, items, n, 0, budget_ms, FIRST_SLICE_ROUTES,
                                               add_chunk_of_routes);
}

static void append_route_deletions_to_batch(struct netlink *nl, const struct netlink_item *items, int n)
{
    FOR_FIRST(item, items, n) {
        if (netlink_has_interim_route(nl, &item->address.addr)) {
            append_route_request_to_batch(nl, RTSOCK_DELETE_ROUTE, &item->address.addr, 0);
        }
    }
}

static void delete_chunk_of_routes(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s)
{
    if (netlink_batch_begin(nl) < 0) {
        return;
    }
    append_route_deletions_to_batch(nl, items, n);
    (void)netlink_batch_submit(nl); /* The netlink cache records the outcome. */
}

int netlink_del_interim_routes(struct netlink *nl, struct netlink_item *items, int n, uint32_t budget_ms)
{
    return netlink_batch_process_within_budget(nl, items, n, 0, budget_ms, FIRST_SLICE_ROUTES,
                                               delete_chunk_of_routes);
}

static int run_route_flush(void *arg)
{
    return interim_route_flush();
}

int netlink_flush_interim_routes(struct netlink *nl)
{
    char unused = 0;
    int err = requester_run_request(nl->config.requester, run_route_flush, &unused, sizeof unused);

    if (err == 0) {
        addr_set_clear(&nl->interim_routes);
    }
    return err;
}

/* ------------------------------------------------------------------ renewals
 *
 * Renewals of address lifetimes run continually on a worker thread, and the loop does not wait for them. The
 * kernel's notification of a renewed address does not change the netlink cache. */

static void send_renewals(struct renewal_job *renewal, int begin, int end)
{
    for (int first = begin; first < end; first += RTSOCK_BATCH) {
        /* Errors are ignored: an address that is not renewed expires, and the kernel then reports its
         * removal. */
        (void)!rtsock_submit(&renewal->sock, &renewal->requests[first], MIN(end - first, RTSOCK_BATCH));
    }
}

/* Linux reads the clock before it waits for the lock to delete an expired IPv4 address. It then also deletes
 * each address that has been renewed meanwhile, because its age is negative. So after such a wait, the
 * addresses with a longer lifetime are left alone for up to half of it. */
static void send_renewals_on_worker(void *data)
{
    struct renewal_job *renewal = data;
    uint64_t started_ms = clock_ms();

    send_renewals(renewal, 0, renewal->n_short);
    if (renewal->n_short == renewal->n) {
        return;
    }
    uint64_t due_ms =
        renewal->long_renewed_ms + (uint64_t)renewal->requests[renewal->n_short].valid_s * 1000 / 2;
    if (clock_ms() >= started_ms + SLOW_RENEWALS_MS && clock_ms() < due_ms) {
        return;
    }
    renewal->long_renewed_ms = clock_ms();
    send_renewals(renewal, renewal->n_short, renewal->n);
}

static void append_renewal(struct netlink *nl, const struct netlink_item *item, uint32_t valid_s)
{
    const struct mirror_address *entry = mirror_find(&nl->mirror, &item->address.addr);

    if (entry && entry->marked) {
        nl->renewal.requests[nl->renewal.n] =
            (struct rtsock_request){.act = RTSOCK_RENEW, .address = *entry, .valid_s = valid_s};
        nl->renewal.n++;
    }
}

bool netlink_renew(struct netlink *nl, const struct netlink_item *items, int n, uint32_t valid_s,
                   void (*done)(void *ud), void *ud)
{
    if (job_is_pending(&nl->renewal.job)) {
        return false;
    }
    nl->renewal.n = 0;
    FOR_FIRST(item, items, MIN(n, NETLINK_RENEW_MAX)) {
        if (item->min_lifetime_s <= valid_s) {
            append_renewal(nl, item, valid_s);
        }
    }
    nl->renewal.n_short = nl->renewal.n;
    FOR_FIRST(item, items, MIN(n, NETLINK_RENEW_MAX)) {
        if (item->min_lifetime_s > valid_s) {
            append_renewal(nl, item, item->min_lifetime_s);
        }
    }
    nl->renewal.job =
        (struct job){.work = send_renewals_on_worker, .data = &nl->renewal, .done = done, .ud = ud};
    worker_queue(nl->config.worker, &nl->renewal.job);
    return true;
}

void netlink_cancel_renewal(struct netlink *nl)
{
    if (nl != NULL) {
        worker_cancel(nl->config.worker, &nl->renewal.job);
    }
}

/* ------------------------------------------------------------------ deletions */

/* The input and output of query_ipv6_address(). */
struct address_query
{
    struct rtsock *sock;
    struct mirror_address found;
};

static int query_ipv6_address(void *arg)
{
    struct address_query *query = arg;
    return rtsock_lookup6(query->sock, &query->found.addr, query->found.ifindex, &query->found);
}

/*
 * Queries the kernel for an IPv6 address that is about to be deleted, and adds it to the netlink cache if it
 * exists. The cache may lack an IPv6 address that another program has just added, because the kernel sends
 * that notification only later, from a work queue. Returns 0 or -errno.
 */
static int refresh_cached_ipv6_address(struct netlink *nl, const struct addr *addr)
{
    struct address_query query = {.sock = &nl->requests, .found.addr = addr_without_zone(addr)};

    if (addr->family != 6) {
        return 0;
    }
    if (addr_zone(addr) != 0) {
        query.found.ifindex = netlink_zone_ifindex(nl, addr);
        if (query.found.ifindex == 0) {
            return 0;
        }
    }
    int err = requester_run_request(nl->config.requester, query_ipv6_address, &query, sizeof query);
    if (err == 0) {
        netlink_take_address(nl, &query.found, false);
    }
    return MIN(err, 0);
}

/*
 * Appends requests to the batch that delete the items' addresses. If `secondary` is true, only the kernel's
 * secondary addresses are deleted, and otherwise only those that are not secondary.
 */
static void append_deletions_to_batch(struct netlink *nl, const struct netlink_item *items, int n,
                                      bool secondary)
{
    FOR_FIRST(item, items, n) {
        FOR_ENTRIES_OF(entry, &nl->mirror, &item->address.addr) {
            if (item->result == 0 && entry->secondary == secondary) {
                netlink_batch_append(nl, RTSOCK_DELETE, entry, 0);
            }
        }
    }
}

/* Deletes all entries that the kernel has for the items' addresses, and stores each item's result. Returns
 * the number of deletions that were sent, or -errno if the state of the kernel is unknown. */
static int run_address_deletion_round(struct netlink *nl, struct netlink_item *items, int n)
{
    int err = netlink_sync(nl);

    if (err < 0) {
        return err;
    }
    FOR_FIRST(item, items, n) {
        item->result = refresh_cached_ipv6_address(nl, &item->address.addr);
    }
    err = netlink_batch_begin(nl);
    if (err < 0) {
        return err;
    }
    /* Secondary addresses go first, so that the kernel promotes none that is about to be deleted. */
    append_deletions_to_batch(nl, items, n, true);
    append_deletions_to_batch(nl, items, n, false);
    append_route_deletions_to_batch(nl, items, n);
    int n_sent = nl->submission.n;
    err = netlink_batch_submit(nl);
    FOR_FIRST(request, nl->submission.requests, n_sent) {
        if (netlink_batch_has_deleted(request->result)) {
            continue;
        }
        FOR_FIRST(item, items, n) {
            if (mirror_matches(&nl->mirror, &request->address, &item->address.addr)) {
                item->result = request->result;
                item->reason = request->reason;
            }
        }
    }
    return err < 0 ? err : n_sent;
}

static void delete_chunk_of_addresses(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s)
{
    /* Normally the second round finds nothing to delete, which confirms that the addresses are gone. */
    for (int round = 0; round <= DELETE_RETRIES_MAX; round++) {
        int n_found = run_address_deletion_round(nl, items, n);
        if (n_found < 0) {
            FOR_FIRST(item, items, n) {
                item->result = n_found;
            }
            return;
        }
        if (n_found == 0) {
            break;
        }
    }
    /*
     * The result is ignored: netlink_vmac_tidy() logs its errors, and a leftover macvlan without an address
     * answers for no VIP.
     */
    (void)!netlink_vmac_tidy(nl);
    FOR_FIRST(item, items, n) {
        if (item->result == 0 && netlink_has(nl, &item->address.addr)) {
            item->result = -EBUSY;
        }
    }
}

int netlink_del(struct netlink *nl, struct netlink_item *items, int n, uint32_t budget_ms)
{
    return netlink_batch_process_within_budget(nl, items, n, 0, budget_ms, FIRST_SLICE_ITEMS,
                                               delete_chunk_of_addresses);
}

int netlink_address_del(struct netlink *nl, const struct addr *addr)
{
    struct netlink_item item = {.address.addr = *addr};

    delete_chunk_of_addresses(nl, &item, 1, 0);
    return item.result;
}

/* Submits a batch of deletions, and calls `cb`, if it is not NULL, for each deleted address. Returns 0 or the
 * first -errno. */
static int submit_deletions_and_report_each(struct netlink *nl,
                                            void (*cb)(void *ud, const struct addr *addr, const char *dev),
                                            void *ud)
{
    int n_sent = nl->submission.n;
    int err = netlink_batch_submit(nl);

    FOR_FIRST(request, nl->submission.requests, n_sent) {
        if (request->result == 0 && cb != NULL) {
            cb(ud, &request->address.addr, mirror_name(&nl->mirror, request->address.ifindex));
        }
        if (err == 0 && !netlink_batch_has_deleted(request->result)) {
            err = request->result;
        }
    }
    return err;
}

/* Dumps all addresses, and deletes those that have vipd's mark. Returns the number of such addresses, or
 * -errno. */
static int dump_and_delete_marked_addresses(struct netlink *nl,
                                            void (*cb)(void *ud, const struct addr *addr, const char *dev),
                                            void *ud)
{
    int n_found = 0;
    int index = 0;
    int err = netlink_dump(nl);

    if (err < 0) {
        return err;
    }
    while (index < nl->mirror.end) {
        err = netlink_batch_begin(nl);
        if (err < 0) {
            return err;
        }
        for (; index < nl->mirror.end && nl->submission.n < RTSOCK_BATCH; index++) {
            if (nl->mirror.addresses[index].marked) {
                netlink_batch_append(nl, RTSOCK_DELETE, &nl->mirror.addresses[index], 0);
            }
        }
        n_found += nl->submission.n;
        err = submit_deletions_and_report_each(nl, cb, ud);
        if (err < 0) {
            return err;
        }
    }
    return n_found;
}

int netlink_flush_marked(struct netlink *nl, void (*cb)(void *ud, const struct addr *addr, const char *dev),
                         void *ud)
{
    int n_removed = 0;
    int routes_err = netlink_flush_interim_routes(nl);

    for (int round = 0; round <= DELETE_RETRIES_MAX; round++) {
        int n_found = dump_and_delete_marked_addresses(nl, cb, ud);

        netlink_arm(nl);
        if (n_found < 0) {
            return n_found;
        }
        if (n_found == 0) {
            int err = netlink_vmac_tidy(nl);
            if (routes_err < 0) {
                return routes_err;
            }
            return err < 0 ? err : n_removed;
        }
        n_removed += n_found;
    }
    return -EBUSY;
}
