/* The nftables fence: its start, its lease and its VIPs; see nft_fence.h.
 *
 * The packets of VIPs go through the chain `gate`, which is "open" (lets them pass) while two conditions
 * hold. The current "slice", a short interval of the wall clock, must be in a set of the slices that end
 * within the lease. And the "timer", a set element with a timeout, must not have expired. The daemon changes
 * the sets by "commands", which are packets on `lo` (nft_channel.h). */

#include "io/fence/nft/nft_fence.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "io/fence/nft/nft_channel.h"
#include "io/fence/nft/nft_ports.h"
#include "io/fence/nft/nft_tables.h"
#include "io/fence/ebpf/programs.h"
#include "io/process/clock.h"

#define SELF_TEST_LEASE_NS (UINT64_C(10) * 1000000000)
#define SELF_TEST_TRIES 3 /* The self-test fails if the host pauses until an acknowledgement expires. */

static const uint8_t FAMILIES[] = {NFPROTO_INET, NFPROTO_ARP};

struct fenced_vip
{
    struct addr addr;
    uint8_t here; /* enum fence_here */
    bool is_stateless;
    struct fence_vip_links links;
};

/* A change of one VIP. `added` and `deleted` have a bit for each set that it enters or leaves. */
struct vip_change
{
    struct addr addr;
    uint64_t added;
    uint64_t deleted;
    struct fence_vip_links old_links;
    struct fence_vip_links new_links;
};

/* Records which time slices of the lease, of one slice size, the nftables tables contain. */
struct slice_record
{
    struct nft_slices sent; /* The tables contain no slice after this range. */
    uint64_t confirmed_end; /* The tables have all slices from sent.first to this one, exclusive. */
};

struct nft_fence
{
    uint32_t run;
    bool has_spare;
    bool is_active;
    bool is_sealed;
    struct nl_sock *owner;
    struct nft_channel *channel;
    uint64_t lease_end_ns;
    bool is_timer_started;
    struct slice_record slices[NFT_SLICE_SIZES_N];
    struct fenced_vip *vips; /* sorted by address */
    size_t n_vips;
    struct fenced_vip *stateless; /* sorted by address, and without other members */
    size_t n_stateless;
    int silence; /* the number of the timeout of the daemon's timer */
    struct port_rules port_rules;
    struct port_rules written_port_rules; /* The tables may contain these. */

    uint64_t sent_lease_end_ns; /* The tables pass no packet after this time. */
    bool is_suspended;
    /* While the fence is suspended, these changes would delete everything that its sets may contain. */
    struct vip_change *leftovers;
    size_t n_leftovers;
};

static int suspend_on_error(struct nft_fence *fence, int err, const struct vip_change *changes, size_t n);

static int describe_command_error(int err)
{
    if (err == -ENETDOWN || err == -ENETUNREACH || err == -EADDRNOTAVAIL) {
        return fence_set_error(err,
                               "the nftables packet fence needs the interface lo, up and with 127.0.0.1");
    }
    if (err == -ETIMEDOUT) {
        return fence_set_error(
            err, "the nftables packet fence does not execute the commands that it receives on lo");
    }
    return fence_set_error_if_failed(err, "cannot change the nftables packet fence");
}

/* ---------------------------------------------- Sending commands that add or delete the elements of a set */

enum confirmation
{
    CONFIRMATION_AWAITED, /* The writer waits for each command, and stops at the first error. */
    CONFIRMATION_CHECKED, /* The writer only records whether each command was executed at once. */
    CONFIRMATION_NONE,    /* The writer only records whether each command was sent. */
};

/* Collects the keys to add to or delete from one nftables set, and sends a command whenever enough keys for
 * one have been collected. */
struct key_writer
{
    struct nft_channel *channel;
    struct nft_command command;
    size_t n_keys;
    uint64_t timer_end_ns; /* as for nft_channel_execute_command() */
    enum confirmation confirmation;
    int err; /* the first error; -EAGAIN if a command that is not awaited has failed */
};

static struct key_writer make_key_writer(const struct nft_fence *fence, enum nft_operation operation,
                                         enum nft_set set)
{
    return (struct key_writer){.channel = fence->channel,
                               .command = {.operation = (uint8_t)operation, .target = (uint8_t)set}};
}

static void send_keys(struct key_writer *writer)
{
    switch (writer->confirmation) {
    case CONFIRMATION_AWAITED:
        if (writer->err == 0) {
            writer->err =
                nft_channel_execute_command(writer->channel, &writer->command, writer->timer_end_ns);
        }
        break;
    case CONFIRMATION_CHECKED:
        if (!nft_channel_try_command_without_waiting(writer->channel, &writer->command,
                                                     writer->timer_end_ns)) {
            writer->err = -EAGAIN;
        }
        break;
    case CONFIRMATION_NONE:
        if (!nft_channel_send_command(writer->channel, &writer->command, writer->timer_end_ns)) {
            writer->err = -EAGAIN;
        }
        break;
    }
    writer->n_keys = 0;
}

static void write_key(struct key_writer *writer, const void *key)
{
    size_t size = nft_get_key_size(writer->command.target);
    size_t capacity = nft_count_keys_per_command(writer->command.target);

    /* The nftables rule reads every key field of a command, so this key is also copied to the later fields,
     * which may stay unused. */
    for (size_t i = writer->n_keys; i < capacity; i++) {
        memcpy(writer->command.keys + i * size, key, size);
    }
    writer->n_keys++;
    if (writer->n_keys == capacity) {
        send_keys(writer);
    }
}

/* Sends the remaining keys. Returns the writer's first error, or 0. */
static int flush_key_writer(struct key_writer *writer)
{
    if (writer->n_keys > 0) {
        send_keys(writer);
    }
    return writer->err;
}

/* Adds or deletes the only element of NFT_SET_TIMER or NFT_SET_READY, whose key is 0. */
static int write_timer_or_ready_element(const struct nft_fence *fence, enum nft_operation operation,
                                        enum nft_set set)
{
    const struct nft_command command = {.operation = (uint8_t)operation, .target = (uint8_t)set};

    return nft_channel_execute_command(fence->channel, &command, 0);
}

/* ------------------------------------------------------------------ Writing the lease to the tables */

static int write_lease_time_slices(struct key_writer *writer, int size, uint64_t first, uint64_t end)
{
    for (uint64_t slice = first; slice < end; slice++) {
        const uint64_t begin_ns = slice * nft_get_time_slice_length_ns(size);
        write_key(writer, &begin_ns);
    }
    return flush_key_writer(writer);
}

/* Deletes the slices of one size that end after the lease. There are such slices if the lease has become
 * shorter, or if the wall clock has been set back. */
static int delete_time_slices_after_lease_end(struct nft_fence *fence, int size, uint64_t wall_ns,
                                              uint64_t remaining_ns)
{
    struct slice_record *record = &fence->slices[size];
    const struct nft_slices permitted = nft_convert_lease_to_time_slices(size, wall_ns, remaining_ns);
    struct key_writer writer = make_key_writer(fence, NFT_OPERATION_DELETE, NFT_SET_SLICES + size);

    int err =
        write_lease_time_slices(&writer, size, MAX(record->sent.first, permitted.end), record->sent.end);
    if (err < 0) {
        return err;
    }
    if (permitted.first < record->sent.first) {
        record->confirmed_end = 0; /* The wall clock has been set back. */
    }
    record->sent.first = permitted.first;
    record->sent.end = MIN(record->sent.end, permitted.end);
    record->confirmed_end = MIN(record->confirmed_end, permitted.end);
    return 0;
}

/* Adds the lease's time slices that the nftables tables lack, and restarts the lease timer. */
static int extend_lease(struct nft_fence *fence, uint64_t wall_ns, uint64_t remaining_ns, bool waits)
{
    int size = nft_choose_time_slice_size(remaining_ns);
    struct slice_record *record = &fence->slices[size];
    const struct nft_slices wanted = nft_convert_lease_to_time_slices(size, wall_ns, remaining_ns);
    struct key_writer writer = make_key_writer(fence, NFT_OPERATION_ADD, NFT_SET_SLICES + size);

    writer.timer_end_ns = fence->lease_end_ns;
    fence->is_timer_started = true;
    record->sent.end = wanted.end;
    /* At least the last slice is sent, because its command restarts the timer. */
    uint64_t first = MAX(wanted.first, MIN(record->confirmed_end, wanted.end - 1));
    if (waits) {
        writer.confirmation = CONFIRMATION_AWAITED;
    } else if (wanted.end - first > NFT_SLICES_PER_RENEWAL) {
        writer.confirmation = CONFIRMATION_CHECKED;
    } else {
        /* The loss of a small renewal only closes the gate for a moment. */
        writer.confirmation = CONFIRMATION_NONE;
        writer.command.operation = NFT_OPERATION_RENEW;
    }
    int err = write_lease_time_slices(&writer, size, first, wanted.end);
    if (err == 0) {
        record->confirmed_end = wanted.end;
    }
    return waits ? err : 0;
}

static int write_lease(struct nft_fence *fence, bool waits)
{
    /* The wall clock is read first. A delay before the second reading then makes the lease shorter. */
    uint64_t wall_ns = clock_ns(CLOCK_REALTIME);
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
    uint64_t remaining_ns = fence->lease_end_ns > now_ns ? fence->lease_end_ns - now_ns : 0;
    bool is_open = nft_choose_lease_timeout(remaining_ns) != 0;

    if (!is_open && fence->is_timer_started) {
        int err = write_timer_or_ready_element(fence, NFT_OPERATION_DELETE, NFT_SET_TIMER);
        if (err < 0) {
            return err;
        }
        fence->is_timer_started = false;
    }
    for (int size = 0; size < NFT_SLICE_SIZES_N; size++) {
        int err = delete_time_slices_after_lease_end(fence, size, wall_ns, remaining_ns);
        if (err < 0) {
            return err;
        }
    }
    if (is_open) {
        fence->sent_lease_end_ns = MAX(fence->sent_lease_end_ns, fence->lease_end_ns);
        int err = extend_lease(fence, wall_ns, remaining_ns, waits);
        if (err < 0) {
            return err;
        }
    }
    fence->sent_lease_end_ns = fence->lease_end_ns;
    return 0;
}

int nft_fence_set_lease(struct nft_fence *fence, uint64_t end_ns)
{
    uint64_t previous_end_ns = fence->lease_end_ns;

    fence->lease_end_ns = fence->is_sealed ? 0 : end_ns;
    if (!fence->is_active || fence->is_suspended) {
        return 0;
    }
    int err = write_lease(fence, fence->lease_end_ns < previous_end_ns);
    return suspend_on_error(fence, describe_command_error(err), NULL, 0);
}

bool nft_fence_outlasts_lease(const struct nft_fence *fence)
{
    return fence->sent_lease_end_ns > fence->lease_end_ns &&
           fence->sent_lease_end_ns > clock_ns(CLOCK_BOOTTIME);
}

static int send_empty_command(const struct nft_fence *fence)
{
    const struct nft_command nothing = {.operation = NFT_OPERATION_NONE};

    return describe_command_error(nft_channel_execute_command(fence->channel, &nothing, 0));
}

static int restart_daemon_timer(const struct nft_fence *fence)
{
    const struct nft_command command = {.operation = NFT_OPERATION_KEEP_ALIVE,
                                        .target = (uint8_t)fence->silence};

    return describe_command_error(nft_channel_execute_command(fence->channel, &command, 0));
}

int nft_fence_set_silence(struct nft_fence *fence, uint64_t duration_ms)
{
    int previous = fence->silence;

    fence->silence = nft_choose_silence(duration_ms);
    if (fence->silence <= previous || !fence->is_active || fence->is_suspended) {
        return 0;
    }
    return suspend_on_error(fence, restart_daemon_timer(fence), NULL, 0);
}

int nft_fence_refresh_lease(struct nft_fence *fence)
{
    assert(!fence->is_suspended);
    int err = nft_fence_set_lease(fence, fence->lease_end_ns);
    if (err < 0) {
        return err;
    }
    return suspend_on_error(fence, restart_daemon_timer(fence), NULL, 0);
}

int nft_fence_seal(struct nft_fence *fence)
{
    fence->is_sealed = true;
    return nft_fence_set_lease(fence, 0);
}

/* ------------------------------------------------------------------ Writing the VIPs to the tables */

/* A VIP is added to the nftables sets in this order. The sets of all VIPs come last, because they make the
 * rules apply to the VIP. */
static const enum nft_set VIP_SETS[] = {NFT_SET_STATELESS4, NFT_SET_STATELESS6, NFT_SET_VMAC4,
                                        NFT_SET_HERE4,      NFT_SET_HERE6,      NFT_SET_HERE_LINK_LOCAL,
                                        NFT_SET_VIPS4,      NFT_SET_VIPS6,      NFT_SET_VIPS_LINK_LOCAL};

/* Returns the sets that contain a VIP, as a bit for each enum nft_set. NULL is in no set. */
static uint64_t find_sets_of_vip(const struct fenced_vip *vip)
{
    enum nft_set vips = NFT_SET_VIPS6;
    enum nft_set here = NFT_SET_HERE6;

    if (vip == NULL) {
        return 0;
    }
    if (vip->addr.family == 4) {
        vips = NFT_SET_VIPS4;
        here = NFT_SET_HERE4;
    } else if (addr_zone(&vip->addr) != 0) {
        vips = NFT_SET_VIPS_LINK_LOCAL;
        here = NFT_SET_HERE_LINK_LOCAL;
    }
    /* The tables have no second deadline, so the address's lifetime limits a VIP that the link has decided.
     */
    uint64_t sets = (vip->here & FENCE_HERE_BY_LINK) != 0 ? 0 : 1U << vips;
    if (vip->here != FENCE_HERE_NOT) {
        sets |= 1U << here;
    }
    if ((vip->here & FENCE_HERE_VMAC) != 0 && vip->addr.family == 4) {
        sets |= 1U << NFT_SET_VMAC4;
    }
    if (vip->is_stateless) {
        sets |= 1U << (vip->addr.family == 4 ? NFT_SET_STATELESS4 : NFT_SET_STATELESS6);
    }
    return sets;
}

/* The sets of interfaces also send a VIP's outgoing packets to the gate, so a VIP that needs no lease has
 * none. */
static struct fence_vip_links get_filtered_links(const struct fenced_vip *vip)
{
    return (vip->here & FENCE_HERE_BY_LINK) != 0 ? (struct fence_vip_links){0} : vip->links;
}

static int compare_vips(const void *a, const void *b)
{
    const struct fenced_vip *first = a;
    const struct fenced_vip *second = b;

    if (first->addr.family != second->addr.family) {
        return first->addr.family - second->addr.family;
    }
    return memcmp(first->addr.bytes, second->addr.bytes, addr_size(&first->addr));
}

static struct fenced_vip *find_vip(struct fenced_vip *sorted, size_t n, const struct addr *addr)
{
    const struct fenced_vip key = {.addr = *addr};

    if (n == 0) {
        return NULL;
    }
    return bsearch(&key, sorted, n, sizeof *sorted, compare_vips);
}

/* Returns the sets that a VIP enters and leaves. `before` is NULL for a new VIP, and `after` is NULL for one
 * that is removed. */
static struct vip_change compute_set_changes_of_vip(const struct addr *addr, const struct fenced_vip *before,
                                                    const struct fenced_vip *after)
{
    uint64_t old_sets = find_sets_of_vip(before);
    uint64_t new_sets = find_sets_of_vip(after);
    struct vip_change change = {
        .addr = *addr, .added = new_sets & ~old_sets, .deleted = old_sets & ~new_sets};

    if (before != NULL) {
        change.old_links = get_filtered_links(before);
    }
    if (after != NULL) {
        change.new_links = get_filtered_links(after);
    }
    return change;
}

static int write_changes_of_set(const struct nft_fence *fence, enum nft_operation operation, enum nft_set set,
                                const struct vip_change *changes, size_t n)
{
    struct key_writer writer = make_key_writer(fence, operation, set);

    FOR_FIRST(change, changes, n) {
        uint64_t sets = operation == NFT_OPERATION_ADD ? change->added : change->deleted;
        if (!has_bit(sets, (int)set)) {
            continue;
        }
        const struct addr bare = addr_without_zone(&change->addr);
        const uint32_t ifindex = addr_zone(&change->addr);
        uint8_t key[NFT_KEY_BYTES_MAX];
        memcpy(key, bare.bytes, sizeof bare.bytes);
        memcpy(key + sizeof bare.bytes, &ifindex, sizeof ifindex);
        write_key(&writer, key);
    }
    return flush_key_writer(&writer);
}

static bool has_interface(const struct fence_vip_links *links, uint32_t ifindex)
{
    FOR_ALL(entry, links->ifindexes) {
        if (*entry == ifindex) {
            return true;
        }
    }
    return false;
}

/* Writes a key for each interface that is in `links`, but not in `except`. */
static void write_link_keys(struct key_writer *writer, const struct addr *vip,
                            const struct fence_vip_links *links, const struct fence_vip_links *except)
{
    FOR_ALL(ifindex, links->ifindexes) {
        if (*ifindex == 0 || has_interface(except, *ifindex)) {
            continue;
        }
        uint8_t key[NFT_KEY_BYTES_MAX];
        memcpy(key, vip->bytes, addr_size(vip));
        memcpy(key + addr_size(vip), ifindex, sizeof *ifindex);
        write_key(writer, key);
    }
}

static int write_link_changes(const struct nft_fence *fence, uint8_t family, const struct vip_change *changes,
                              size_t n)
{
    enum nft_set set = family == 4 ? NFT_SET_LINKS4 : NFT_SET_LINKS6;
    struct key_writer deleter = make_key_writer(fence, NFT_OPERATION_DELETE, set);
    struct key_writer adder = make_key_writer(fence, NFT_OPERATION_ADD, set);

    FOR_FIRST(change, changes, n) {
        if (change->addr.family == family) {
            write_link_keys(&deleter, &change->addr, &change->old_links, &change->new_links);
            write_link_keys(&adder, &change->addr, &change->new_links, &change->old_links);
        }
    }
    int err = flush_key_writer(&deleter);
    if (err < 0) {
        return err;
    }
    return flush_key_writer(&adder);
}

static int send_vip_changes(const struct nft_fence *fence, const struct vip_change *changes, size_t n)
{
    FOR_ALL(set, VIP_SETS) {
        int err = write_changes_of_set(fence, NFT_OPERATION_DELETE, *set, changes, n);
        if (err < 0) {
            return describe_command_error(err);
        }
        err = write_changes_of_set(fence, NFT_OPERATION_ADD, *set, changes, n);
        if (err < 0) {
            return describe_command_error(err);
        }
    }
    int err = write_link_changes(fence, 4, changes, n);
    if (err < 0) {
        return describe_command_error(err);
    }
    return describe_command_error(write_link_changes(fence, 6, changes, n));
}

static int write_vip_changes(struct nft_fence *fence, const struct vip_change *changes, size_t n)
{
    if (!fence->is_active || fence->is_suspended) {
        return 0;
    }
    return suspend_on_error(fence, send_vip_changes(fence, changes, n), changes, n);
}

int nft_fence_replace_vips(struct nft_fence *fence, const struct addr *vips, size_t n)
{
    if (n > FENCE_VIPS_MAX) {
        return fence_set_error(-ENOSPC, "the nftables packet fence has space for only %d VIPs",
                               FENCE_VIPS_MAX);
    }
    AUTO_FREE struct fenced_vip *wanted = HEAP_NEW(struct fenced_vip, n);
    AUTO_FREE struct vip_change *changes = HEAP_NEW(struct vip_change, n + fence->n_vips);
    size_t n_changes = 0;

    if (wanted == NULL || changes == NULL) {
        return describe_command_error(-ENOMEM);
    }
    for (size_t i = 0; i < n; i++) {
        wanted[i] = (struct fenced_vip){.addr = vips[i], .here = FENCE_HERE_NOT};
        const struct fenced_vip *known = find_vip(fence->vips, fence->n_vips, &vips[i]);
        if (known != NULL) {
            wanted[i] = *known;
            continue;
        }
        wanted[i].is_stateless = find_vip(fence->stateless, fence->n_stateless, &vips[i]) != NULL;
        changes[n_changes] = compute_set_changes_of_vip(&vips[i], NULL, &wanted[i]);
        n_changes++;
    }
    qsort(wanted, n, sizeof *wanted, compare_vips);
    FOR_FIRST(known, fence->vips, fence->n_vips) {
        if (find_vip(wanted, n, &known->addr) == NULL) {
            changes[n_changes] = compute_set_changes_of_vip(&known->addr, known, NULL);
            n_changes++;
        }
    }
    /* An address may be given twice, but has only one entry. */
    fence->n_vips = 0;
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || compare_vips(&wanted[fence->n_vips - 1], &wanted[i]) != 0) {
            wanted[fence->n_vips] = wanted[i];
            fence->n_vips++;
        }
    }
    free(fence->vips);
    fence->vips = wanted;
    wanted = NULL;
    return write_vip_changes(fence, changes, n_changes);
}

int nft_fence_replace_stateless_vips(struct nft_fence *fence, const struct addr *vips, size_t n)
{
    AUTO_FREE struct fenced_vip *stateless = HEAP_NEW(struct fenced_vip, n);
    AUTO_FREE struct vip_change *changes = HEAP_NEW(struct vip_change, fence->n_vips);

    if (stateless == NULL || changes == NULL) {
        return describe_command_error(-ENOMEM);
    }
    for (size_t i = 0; i < n; i++) {
        stateless[i].addr = vips[i];
    }
    qsort(stateless, n, sizeof *stateless, compare_vips);
    for (size_t i = 0; i < fence->n_vips; i++) {
        struct fenced_vip *vip = &fence->vips[i];
        const struct fenced_vip before = *vip;

        vip->is_stateless = find_vip(stateless, n, &vip->addr) != NULL;
        changes[i] = compute_set_changes_of_vip(&vip->addr, &before, vip);
    }
    free(fence->stateless);
    fence->stateless = stateless;
    fence->n_stateless = n;
    stateless = NULL;
    return write_vip_changes(fence, changes, fence->n_vips);
}

int nft_fence_set_here(struct nft_fence *fence, const struct addr *vips, size_t n, enum fence_here here)
{
    AUTO_FREE struct vip_change *changes = HEAP_NEW(struct vip_change, n);

    if (changes == NULL) {
        return describe_command_error(-ENOMEM);
    }
    for (size_t i = 0; i < n; i++) {
        struct fenced_vip *vip = find_vip(fence->vips, fence->n_vips, &vips[i]);
        if (vip == NULL) {
            continue;
        }
        const struct fenced_vip before = *vip;
        vip->here = (uint8_t)here;
        changes[i] = compute_set_changes_of_vip(&vips[i], &before, vip);
    }
    return write_vip_changes(fence, changes, n);
}

int nft_fence_set_vip_links(struct nft_fence *fence, const struct addr *vips,
                            const struct fence_vip_links *links, size_t n)
{
    AUTO_FREE struct vip_change *changes = HEAP_NEW(struct vip_change, n);

    if (changes == NULL) {
        return describe_command_error(-ENOMEM);
    }
    for (size_t i = 0; i < n; i++) {
        struct fenced_vip *vip = find_vip(fence->vips, fence->n_vips, &vips[i]);
        if (vip == NULL) {
            continue;
        }
        const struct fenced_vip before = *vip;
        vip->links = links[i];
        changes[i] = compute_set_changes_of_vip(&vips[i], &before, vip);
    }
    return write_vip_changes(fence, changes, n);
}

static int write_port_rules_of_family(const struct nft_fence *fence, const struct port_rules *rules,
                                      enum nft_operation operation, uint8_t family, bool closing_rules)
{
    struct key_writer writer = make_key_writer(fence, operation, nft_ports_get_set(family, closing_rules));

    for (size_t i = 0; i < rules->n; i++) {
        const struct port_rule *rule = &rules->items[i];
        if (rule->vip.family == family && (rule->protocol == PORT_RULE_CLOSES_VIP) == closing_rules) {
            uint8_t key[NFT_PORTS_KEY_BYTES_MAX];
            nft_ports_make_key(rule, key);
            write_key(&writer, key);
        }
    }
    return flush_key_writer(&writer);
}

static int write_port_rules(void *ud, const struct port_rules *rules, bool adds, bool closing_rules)
{
    enum nft_operation operation = adds ? NFT_OPERATION_ADD : NFT_OPERATION_DELETE;

    int err = write_port_rules_of_family(ud, rules, operation, 4, closing_rules);
    if (err < 0) {
        return err;
    }
    return write_port_rules_of_family(ud, rules, operation, 6, closing_rules);
}

static int send_port_rules(struct nft_fence *fence, bool repeats)
{
    return describe_command_error(
        port_rules_write(&fence->written_port_rules, &fence->port_rules, repeats, write_port_rules, fence));
}

int nft_fence_replace_port_rules(struct nft_fence *fence, const struct port_rules *rules)
{
    port_rules_clear(&fence->port_rules);
    for (size_t i = 0; i < rules->n; i++) {
        if (rules->items[i].peer.family == 0 && !port_rules_append(&fence->port_rules, &rules->items[i])) {
            return describe_command_error(-ENOMEM);
        }
    }
    if (!fence->is_active || fence->is_suspended) {
        return 0;
    }
    return suspend_on_error(fence, send_port_rules(fence, false), NULL, 0);
}

static int fill_tables(struct nft_fence *fence)
{
    AUTO_FREE struct vip_change *changes = HEAP_NEW(struct vip_change, fence->n_vips);

    if (changes == NULL) {
        return describe_command_error(-ENOMEM);
    }
    for (size_t i = 0; i < fence->n_vips; i++) {
        changes[i] = compute_set_changes_of_vip(&fence->vips[i].addr, NULL, &fence->vips[i]);
    }
    FOR_ALL(record, fence->slices) {
        record->confirmed_end = 0;
    }

    /* The lease comes first, so that no packet of a VIP is dropped. */
    int err = write_lease(fence, true);
    if (err < 0) {
        return describe_command_error(err);
    }
    err = restart_daemon_timer(fence);
    if (err < 0) {
        return err;
    }
    err = send_vip_changes(fence, changes, fence->n_vips);
    if (err < 0) {
        return err;
    }
    err = send_port_rules(fence, true);
    if (err < 0) {
        return err;
    }
    return describe_command_error(write_timer_or_ready_element(fence, NFT_OPERATION_ADD, NFT_SET_READY));
}

int nft_fence_activate(struct nft_fence *fence)
{
    assert(!fence->is_suspended);
    fence->is_active = true;
    nft_channel_mark_spare_tables_in_sync(fence->channel);
    return suspend_on_error(fence, fill_tables(fence), NULL, 0);
}

/* ------------------------------------------------------ Suspending the fence while commands cannot be sent
 */

/* Suspends the fence if `err` says that a command could not be sent. The tables may have executed any part of
 * `changes`. Returns `err`, or -ENOMEM. */
static int suspend_on_error(struct nft_fence *fence, int err, const struct vip_change *changes, size_t n)
{
    if (err == 0 || err == -ETIMEDOUT) {
        return err;
    }
    assert(!fence->is_suspended);
    fence->leftovers = HEAP_NEW(struct vip_change, n + fence->n_vips);
    if (fence->leftovers == NULL) {
        return describe_command_error(-ENOMEM);
    }
    for (size_t i = 0; i < n; i++) {
        fence->leftovers[i] = (struct vip_change){
            .addr = changes[i].addr, .deleted = changes[i].deleted, .old_links = changes[i].old_links};
    }
    for (size_t i = 0; i < fence->n_vips; i++) {
        fence->leftovers[n + i] = compute_set_changes_of_vip(&fence->vips[i].addr, &fence->vips[i], NULL);
    }
    fence->n_leftovers = n + fence->n_vips;
    fence->is_suspended = true;
    return err;
}

bool nft_fence_is_suspended(const struct nft_fence *fence)
{
    return fence->is_suspended;
}

/* Deletes those elements of the sets that have become outdated during the suspension. */
static int delete_leftovers(const struct nft_fence *fence)
{
    AUTO_FREE struct vip_change *changes = HEAP_NEW(struct vip_change, fence->n_leftovers);

    if (changes == NULL) {
        return describe_command_error(-ENOMEM);
    }
    memcpy(changes, fence->leftovers, fence->n_leftovers * sizeof *changes);
    FOR_FIRST(change, changes, fence->n_leftovers) {
        const struct fenced_vip *vip = find_vip(fence->vips, fence->n_vips, &change->addr);
        if (vip == NULL) {
            continue;
        }
        change->deleted &= ~find_sets_of_vip(vip);
        const struct fence_vip_links links = get_filtered_links(vip);
        FOR_ALL(ifindex, change->old_links.ifindexes) {
            if (has_interface(&links, *ifindex)) {
                *ifindex = 0;
            }
        }
    }
    return send_vip_changes(fence, changes, fence->n_leftovers);
}

int nft_fence_resume(struct nft_fence *fence)
{
    assert(fence->is_suspended);
    int err = send_empty_command(fence);
    if (err < 0) {
        return err;
    }
    /* The lease comes later, so that the host never answers for a VIP that has moved meanwhile. */
    err = delete_leftovers(fence);
    if (err < 0) {
        return err;
    }
    free(fence->leftovers);
    fence->leftovers = NULL;
    fence->is_suspended = false;
    return suspend_on_error(fence, fill_tables(fence), NULL, 0);
}

/* -------------------------------------------------------------- Creating and deleting the nftables tables */

static int create_tables(const struct nft_fence *fence, enum nft_copy copy, uint32_t flags)
{
    FOR_ALL(family, FAMILIES) {
        int err = nft_create_table(fence->owner, *family, fence->run, copy, flags);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}

static int delete_tables(const struct nft_fence *fence, enum nft_copy copy)
{
    FOR_ALL(family, FAMILIES) {
        const struct nft_table table = nft_make_table_name(*family, fence->run, copy);
        int err = nft_tables_delete(fence->owner, &table);
        if (err < 0) {
            return err;
        }
    }
    return 0;
}

/* Creates the main tables, and the spare tables if they are needed. A table that a socket owns survives `nft
 * flush ruleset`, but disappears with that socket unless it is persistent. A table without an owner outlives
 * the socket, but not a flush. So a kernel without persistent tables gets both kinds. */
static int create_all_tables(struct nft_fence *fence, bool uses_spare)
{
    if (!uses_spare) {
        int err = create_tables(fence, NFT_COPY_MAIN, NFT_TABLE_F_OWNER | NFT_TABLE_PERSIST);
        if (err != -EINVAL && err != -EOPNOTSUPP) {
            return err;
        }
    }
    fence->has_spare = true;
    int err = create_tables(fence, NFT_COPY_MAIN, NFT_TABLE_F_OWNER);
    if (err < 0) {
        return err;
    }
    return create_tables(fence, NFT_COPY_SPARE, 0);
}

bool nft_fence_has_dropped_packets(const struct nft_fence *fence)
{
    return nft_channel_has_dropped_packets(fence->channel);
}

bool nft_fence_is_spare_table_stale(const struct nft_fence *fence)
{
    return fence->is_active && nft_channel_is_spare_table_stale(fence->channel);
}

int nft_fence_recreate_spare_tables(const struct nft_fence *fence)
{
    int err = delete_tables(fence, NFT_COPY_SPARE);

    if (err == 0) {
        err = create_tables(fence, NFT_COPY_SPARE, 0);
    }
    return fence_set_error_if_failed(err, "cannot restore the spare tables of the nftables packet fence");
}

bool nft_fence_has_earlier(const struct nft_fence *fence)
{
    return nft_tables_has_previous_daemon_fence(fence->owner, fence->run);
}

int nft_fence_delete_previous_daemon_tables(const struct nft_fence *fence)
{
    return fence_set_error_if_failed(nft_tables_delete_from_previous_daemons(fence->owner, fence->run),
                                     "cannot delete the nftables packet fence of the previous vipd process");
}

int nft_fence_get_owner_fd(const struct nft_fence *fence)
{
    return nl_socket_get_fd(fence->owner);
}

/* ------------------------------------------------------- The self-test, and opening and closing the fence */

/* Sets a lease, and tests that `n_expected` of the main tables let packets pass, and as many of the spare
 * tables if there are any. Returns 0, -EPROTO if the number differs, or another negative errno. */
static int verify_tables_enforce_lease(struct nft_fence *fence, uint64_t end_ns, int n_expected)
{
    enum nft_copy last_copy = fence->has_spare ? NFT_COPY_SPARE : NFT_COPY_MAIN;

    fence->lease_end_ns = end_ns;
    int err = write_lease(fence, true);
    if (err < 0) {
        return err;
    }
    for (enum nft_copy copy = NFT_COPY_MAIN; copy <= last_copy; copy++) {
        int n_open = nft_channel_count_tables_passing_traffic(fence->channel, copy);
        if (n_open < 0) {
            return n_open;
        }
        if (n_open != n_expected) {
            return -EPROTO;
        }
    }
    return 0;
}

static int run_self_test(struct nft_fence *fence)
{
    int err = -EPROTO;

    for (int i = 0; i < SELF_TEST_TRIES && err == -EPROTO; i++) {
        err = verify_tables_enforce_lease(fence, clock_ns(CLOCK_BOOTTIME) + SELF_TEST_LEASE_NS,
                                          countof(FAMILIES));
    }
    if (err == -EPROTO) {
        return fence_set_error(err,
                               "the nftables packet fence fails its self-test: it drops packets during a "
                               "lease (does this process see a different wall clock from the kernel?)");
    }
    if (err == 0) {
        err = verify_tables_enforce_lease(fence, 0, 0);
    }
    if (err == -EPROTO) {
        return fence_set_error(
            err, "the nftables packet fence fails its self-test: it passes packets without a lease");
    }
    return describe_command_error(err);
}

static int describe_creation_error(int err)
{
    if (err == -EPERM || err == -EACCES) {
        return fence_set_error(err, "cannot create the nftables packet fence: it needs CAP_NET_ADMIN for "
                                    "this network namespace, and a security module may forbid it");
    }
    if (err == -ENOMEM) {
        return fence_set_error(err, "cannot create the nftables packet fence: out of memory");
    }
    return fence_set_error(err,
                           "cannot create the nftables packet fence: it needs Linux 5.13 with "
                           "NF_TABLES_INET, NF_TABLES_ARP and NFT_FIB_INET (%s)",
                           strerror(-err));
}

static int create_and_test_tables(struct nft_fence *fence, const struct nft_fence_options *options)
{
    while (fence->run == NFT_NO_RUN) {
        if (getrandom(&fence->run, sizeof fence->run, 0) < 0 && errno != EINTR) {
            return fence_set_error_if_failed(-errno, "cannot name the nftables packet fence");
        }
    }
    int err = nft_open_socket(options->inherited_fd, &fence->owner);
    if (err < 0) {
        return describe_creation_error(err);
    }
    /* Tables that were never filled are deleted, so that they do not pile up if the daemon crashes
     * repeatedly. After an error, nft_fence_delete_previous_daemon_tables() tries again. */
    (void)!nft_tables_delete_unfilled(fence->owner);
    err = create_all_tables(fence, options->uses_spare);
    if (err < 0) {
        return describe_creation_error(err);
    }
    err = nft_channel_open(fence->run, fence->has_spare, &fence->channel);
    if (err < 0) {
        return describe_command_error(err);
    }
    return run_self_test(fence);
}

int nft_fence_open(const struct nft_fence_options *options, struct nft_fence **ret)
{
    struct nft_fence *fence = calloc(1, sizeof *fence);

    if (fence == NULL) {
        return describe_creation_error(-ENOMEM);
    }
    int err = create_and_test_tables(fence, options);
    if (err < 0) {
        (void)nft_fence_close(fence, false); /* Without `deletes_tables`, closing cannot fail. */
        return err == -ENOMEM || err == -EMFILE || err == -ENFILE ? err : -EOPNOTSUPP;
    }
    *ret = fence;
    return 0;
}

int nft_fence_close(struct nft_fence *fence, bool deletes_tables)
{
    int err = 0;

    if (fence == NULL) {
        return 0;
    }
    if (deletes_tables) {
        err = fence_set_error_if_failed(nft_tables_delete_from_previous_daemons(fence->owner, NFT_NO_RUN),
                                        "cannot delete the nftables packet fence");
    } else if (fence->owner != NULL && !fence->is_active) {
        /* Empty tables do no harm, and the next run deletes those that stay. */
        (void)delete_tables(fence, NFT_COPY_MAIN);
        (void)delete_tables(fence, NFT_COPY_SPARE);
    }
    nft_channel_close(fence->channel);
    nlsock_close(&fence->owner);
    free(fence->leftovers);
    port_rules_clear(&fence->port_rules);
    port_rules_clear(&fence->written_port_rules);
    free(fence->stateless);
    free(fence->vips);
    free(fence);
    return err;
}
