/* Additions, renewals and deletions of addresses. The requester (requester.h) sends up to RTSOCK_BATCH with one system call. As a rule they are over when
 * it returns; where the kernel takes long, the caller hears REQUESTER_LATE, and ops.address tells of each address in the end. The answers are in the mirror
 * before the notifications that are newer. What an answer does not tell (a transport error), a dump does. */

#include "io/net/device.h"
#include "io/net/netlink_private.h"

#define PROMOTE "promote_secondaries"
#define DELETE_ROUNDS 3 /* attempts against something that adds an address again */
#define SLICE_FIRST 8   /* items of a slice of time, before it is known how long they take */

/* ------------------------------------------------------------------ a batch */

/* Whether the kernel has the address no more, by what it answered to a deletion. */
static bool is_absent(int result)
{
    return result == 0 || result == -EADDRNOTAVAIL || result == -ENODEV || result == -ENXIO;
}

/* Begins one, unless the last one is late. Takes in the journal first. The secondary addresses of that interface are to stay. 0 or -errno. */
static int begin(struct netlink *nl, int ifindex)
{
    int err = netlink_sync(nl);

    if (!err) {
        nl->submission.sock = &nl->requests;
        TEXT_COPY(nl->submission.dev, mirror_name(&nl->mirror, ifindex));
    }
    return err;
}

static void push(struct netlink *nl, enum rtsock_act act, const struct mirror_address *address, uint32_t valid_s)
{
    if (nl->submission.n < RTSOCK_BATCH) { /* else a deletion finds it in its next round */
        nl->submission.requests[nl->submission.n++] = (struct rtsock_request){.act = act, .address = *address, .valid_s = valid_s, .result = -EBUSY};
    }
}

/* Removing an IPv4 address that is the primary of its subnet takes the other addresses of that subnet with it, unless the host has PROMOTE set. So it
 * is set for the moment of such a removal. */
static int send_batch(void *arg)
{
    struct submission *submission = arg;
    bool promotes = submission->dev[0] != '\0' && device_switch_in_effect(submission->dev, PROMOTE) <= '0';

    if (promotes && device_set_switch(4, submission->dev, PROMOTE, '1') < 0) {
        return 0; /* each has its -EBUSY */
    }
    int err = rtsock_submit(submission->sock, submission->requests, submission->n);
    if (promotes) {
        (void)!device_set_switch(4, submission->dev, PROMOTE, '0'); /* an interface that went meanwhile needs it no more */
    }
    return err;
}

static void take_answers(struct netlink *nl, const struct submission *submission, int err)
{
    FOR_FIRST(request, submission->requests, submission->n) {
        if (request->act == RTSOCK_DELETE ? is_absent(request->result) : request->result == 0) {
            netlink_take_address(nl, &request->address, request->act == RTSOCK_DELETE);
        } else {
            nl->links_dirty = true; /* it may be the interface that refuses */
        }
    }
    nl->stale |= err < 0;
    nl->submission.n = 0;
}

static void submitted_late(void *nl, void *arg, int err)
{
    const struct submission *submission = arg;

    take_answers(nl, submission, err);
    netlink_resume(nl);
    FOR_FIRST(request, submission->requests, submission->n) {
        netlink_queue_change(nl, &request->address, false);
    }
    netlink_arm(nl);
}

/* Each request has its result then, until the next begin(). 0, or -errno: some have no answer, or the mirror cannot be trusted. */
static int submit(struct netlink *nl)
{
    struct submission *submission = &nl->submission;
    size_t size = offsetof(struct submission, requests) + (size_t)submission->n * sizeof *submission->requests;
    int err = submission->n > 0 ? requester_ask(nl->config.requester, send_batch, submission, size) : 0;

    if (!requester_is_unanswered(err)) {
        take_answers(nl, submission, err);
        netlink_arm(nl);
        return err ? err : netlink_sync(nl);
    }
    FOR_FIRST(request, submission->requests, submission->n) {
        request->result = err;
    }
    if (err == REQUESTER_LATE) {
        netlink_pause(nl, submitted_late);
    } else {
        submission->n = 0;
    }
    return err;
}

/* Works through items in slices until the budget is used up: each has as many as the last one's speed lets into what is left. */
static int in_slices(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s, uint32_t budget_ms,
                     void (*work)(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s))
{
    uint64_t now = uv_hrtime(), end = now + (uint64_t)budget_ms * 1000000, slice = SLICE_FIRST;
    int done = 0;

    while (done < n && (done == 0 || now < end)) {
        uint64_t before = now, size = MIN((uint64_t)(n - done), slice);
        work(nl, items + done, (int)size, valid_s);
        done += (int)size;
        now = uv_hrtime();
        slice = (end - MIN(now, end)) * size / MAX(now - before, 1);
        slice = MAX(MIN(slice, MIN(2 * size, RTSOCK_BATCH)), 1); /* the first ones of a list are quicker */
    }
    return done;
}

/* ------------------------------------------------------------------ additions */

/* Makes the request for one; 0, or the item's result. */
static int prepare_add(struct netlink *nl, const struct netlink_item *item, uint32_t valid_s)
{
    const struct addr *addr = &item->address.addr;
    const struct mirror_link *link = netlink_link(nl, item->dev);

    if (nl->sealed) {
        return -ESHUTDOWN;
    }
    if ((addr->family != 4 && addr->family != 6) || valid_s == 0 || valid_s == UINT32_MAX /* "for ever" */ || (link && link->loopback)) {
        return -EINVAL;
    }
    if (!link) {
        return NETLINK_NO_LINK;
    }
    FOR_ENTRIES_OF(at, &nl->mirror, addr) {
        if (!at->marked || at->len != addr_bits(addr)) {
            return NETLINK_FOREIGN;
        }
    }
    push(nl, RTSOCK_REPLACE, &(struct mirror_address){.addr = *addr, .peer = *addr, .ifindex = link->ifindex, .len = addr_bits(addr), .marked = true}, valid_s);
    return 0;
}

static void add_slice(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s)
{
    const struct rtsock_request *request = nl->submission.requests;
    int err = begin(nl, 0);

    FOR_FIRST(item, items, n) {
        item->result = err ? err : prepare_add(nl, item, valid_s);
    }
    if (!err) {
        (void)submit(nl);
    }
    FOR_FIRST(item, items, n) {
        if (item->result == 0) {
            item->result = request->result;
            item->reason = request->reason;
            request++;
        }
        item->result = item->result == -ENODEV ? NETLINK_NO_LINK : item->result;
    }
}

int netlink_add(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s, uint32_t budget_ms)
{
    return in_slices(nl, items, n, valid_s, budget_ms, add_slice);
}

void netlink_seal(struct netlink *nl)
{
    nl->sealed = true;
}

/* ------------------------------------------------------------------ renewals
 * They go on all the time, and nobody waits for them. What the kernel then tells of a renewed address is what the mirror has already. */

static void renew(void *ud)
{
    struct netlink *nl = ud;

    for (int at = 0; at < nl->renewal.n; at += RTSOCK_BATCH) { /* netlink.h says what becomes of a failure */
        (void)!rtsock_submit(&nl->renewal.sock, &nl->renewal.requests[at], MIN(nl->renewal.n - at, RTSOCK_BATCH));
    }
}

static void renewed(void *ud)
{
    const struct netlink *nl = ud;
    nl->renewal.done(nl->renewal.ud);
}

bool netlink_renew(struct netlink *nl, const struct netlink_item *items, int n, uint32_t valid_s, void (*done)(void *ud), void *ud)
{
    if (worker_has(nl->config.worker, renew)) {
        return false;
    }
    nl->renewal.n = 0;
    FOR_FIRST(item, items, MIN(n, NETLINK_RENEW_MAX)) {
        const struct mirror_address *at = mirror_find(&nl->mirror, &item->address.addr);
        if (at && at->marked) {
            nl->renewal.requests[nl->renewal.n++] = (struct rtsock_request){.act = RTSOCK_RENEW, .address = *at, .valid_s = valid_s};
        }
    }
    nl->renewal.done = done;
    nl->renewal.ud = ud;
    worker_run(nl->config.worker, renew, renewed, nl);
    return true;
}

/* ------------------------------------------------------------------ deletions */

static bool has_secondaries(const struct mirror *mirror, const struct mirror_address *primary)
{
    const struct prefix subnet = {.addr = primary->peer, .len = primary->len};

    if (primary->addr.family != 4 || primary->secondary || primary->len == 32) {
        return false; /* ours are host prefixes, so this is answered at once for them */
    }
    FOR_ADDRESSES(at, mirror) {
        if (at->secondary && at->ifindex == primary->ifindex && at->len == primary->len && prefix_contains(&subnet, &at->peer)) {
            return true;
        }
    }
    return false;
}

/* Deletes an address that others depend on, by itself and with care for those. */
static int delete_primary(struct netlink *nl, struct mirror_address primary)
{
    const struct rtsock_request *request = nl->submission.requests;
    int err = begin(nl, primary.ifindex);

    if (!err) {
        push(nl, RTSOCK_DELETE, &primary, 0);
        err = submit(nl);
    }
    if (!err && request->result == -EBUSY) {
        log_write(LOG_NETLINK, "what=promote_secondaries dev=%s", nl->submission.dev);
    }
    return err || is_absent(request->result) ? err : request->result;
}

struct lookup
{
    struct rtsock *sock;
    struct mirror_address found;
};

static int look_up(void *arg)
{
    struct lookup *lookup = arg;
    return rtsock_lookup6(lookup->sock, &lookup->found.addr, &lookup->found);
}

/* What has to come before the deletion of an address' entries in a batch; *found counts one that is deleted here. For IPv6 the kernel is asked: an addition
 * of another's stands in the journal only after its work queue ran. */
static int prepare_delete(struct netlink *nl, const struct addr *addr, int *found)
{
    struct lookup lookup = {.sock = &nl->requests, .found.addr = *addr};
    int err = addr->family == 6 ? requester_ask(nl->config.requester, look_up, &lookup, sizeof lookup) : RTSOCK_NONE;

    if (!err) {
        netlink_take_address(nl, &lookup.found, false);
    }
    FOR_ENTRIES_OF(at, &nl->mirror, addr) {
        if (has_secondaries(&nl->mirror, at)) {
            ++*found;
            return delete_primary(nl, *at);
        }
    }
    return MIN(err, 0);
}

/* One round; returns how many entries it found, or -errno when nothing can be said. */
static int delete_round(struct netlink *nl, struct netlink_item *items, int n)
{
    int found = 0, err = netlink_sync(nl);

    FOR_FIRST(item, items, err ? 0 : n) {
        item->result = prepare_delete(nl, &item->address.addr, &found);
    }
    if ((err = err ? err : begin(nl, 0))) {
        return err;
    }
    FOR_FIRST(item, items, n) {
        FOR_ENTRIES_OF(at, &nl->mirror, &item->address.addr) {
            if (item->result == 0 && !has_secondaries(&nl->mirror, at)) {
                push(nl, RTSOCK_DELETE, at, 0);
            }
        }
    }
    int sent = nl->submission.n;
    err = submit(nl);
    FOR_FIRST(request, nl->submission.requests, sent) {
        if (is_absent(request->result)) {
            continue;
        }
        FOR_FIRST(item, items, n) {
            if (addr_equal(&request->address.addr, &item->address.addr)) {
                item->result = request->result;
                item->reason = request->reason;
            }
        }
    }
    return err ? err : found + sent;
}

static void delete_slice(struct netlink *nl, struct netlink_item *items, int n, uint32_t valid_s)
{
    int found = 1;

    for (int round = 0; round <= DELETE_ROUNDS && found > 0; round++) {
        found = delete_round(nl, items, n); /* the last one finds nothing, as a rule: it is the kernel's answer */
    }
    if (found >= 0) {
        (void)!netlink_vmac_tidy(nl); /* logged there; what has no address answers for none */
    }
    FOR_FIRST(item, items, n) {
        item->result = found < 0 ? found : item->result == 0 && netlink_has(nl, &item->address.addr) ? -EBUSY : item->result;
    }
}

int netlink_del(struct netlink *nl, struct netlink_item *items, int n, uint32_t budget_ms)
{
    return in_slices(nl, items, n, 0, budget_ms, delete_slice);
}

int netlink_address_del(struct netlink *nl, const struct addr *addr)
{
    struct netlink_item item = {.address.addr = *addr};

    delete_slice(nl, &item, 1, 0);
    return item.result;
}

/* Returns how many it found, or -errno. */
static int flush_round(struct netlink *nl, void (*cb)(void *ud, const struct addr *addr, const char *dev), void *ud)
{
    int found = 0, at = 0, err = netlink_dump(nl);

    while (!err && at < nl->mirror.end && !(err = begin(nl, 0))) {
        for (; at < nl->mirror.end && nl->submission.n < RTSOCK_BATCH; at++) {
            if (nl->mirror.addresses[at].marked) {
                push(nl, RTSOCK_DELETE, &nl->mirror.addresses[at], 0);
            }
        }
        int sent = nl->submission.n;
        found += sent;
        err = submit(nl);
        FOR_FIRST(request, nl->submission.requests, sent) {
            if (request->result == 0 && cb) {
                cb(ud, &request->address.addr, mirror_name(&nl->mirror, request->address.ifindex));
            }
            err = err || is_absent(request->result) ? err : request->result;
        }
    }
    netlink_arm(nl);
    return err ? err : found;
}

int netlink_flush_marked(struct netlink *nl, void (*cb)(void *ud, const struct addr *addr, const char *dev), void *ud)
{
    int removed = 0;

    for (int round = 0; round <= DELETE_ROUNDS; round++) {
        int n = flush_round(nl, cb, ud);
        if (n <= 0) {
            int err = n < 0 ? n : netlink_vmac_tidy(nl);
            return err < 0 ? err : removed;
        }
        removed += n;
    }
    return -EBUSY;
}
