/* Uses the packet fence's maps of watched_map.h, and its ring buffer `alerts`; see watched.h. */

#include "io/fence/ebpf/watched.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/heap.h"
#include "io/fence/ebpf/private.h"
#include "io/process/handles.h"

struct fence_alerts
{
    struct handles handles;
    uv_poll_t poll;
    struct ring_buffer *ring;
    fence_alert_fn *on_alert;
    void *ud;
};

int fence_watch_vip(struct fence *fence, const struct addr *vip, uint64_t tenure, bool has_alerts)
{
    const struct fence_key key = fence_key_from_addr(vip);
    const struct fence_watched entry = {.tenure = tenure, .has_alerts = has_alerts};

    int err = hints_retain(fence->hints, &key, FENCE_HINT_WATCHED);
    if (err < 0) {
        return err;
    }
    err = bpf_map_update_elem(fence->watched_fd, &key, &entry, BPF_NOEXIST);
    if (err < 0) {
        hints_release(fence->hints, &key, FENCE_HINT_WATCHED);
        return err;
    }
    fence_invalidate_ports(fence);
    (void)__atomic_add_fetch(&fence->lease[FENCE_LEASE_N_WATCHED], 1, __ATOMIC_RELEASE);
    return 0;
}

void fence_unwatch_vip(struct fence *fence, const struct addr *vip)
{
    const struct fence_key key = fence_key_from_addr(vip);

    if (bpf_map_delete_elem(fence->watched_fd, &key) == 0) {
        hints_release(fence->hints, &key, FENCE_HINT_WATCHED);
        fence_invalidate_ports(fence);
        (void)__atomic_sub_fetch(&fence->lease[FENCE_LEASE_N_WATCHED], 1, __ATOMIC_RELEASE);
    }
}

void fence_release_resets(struct fence *fence, const struct addr *vip)
{
    const struct fence_key key = fence_key_from_addr(vip);
    struct fence_watched entry;

    if (bpf_map_lookup_elem(fence->watched_fd, &key, &entry) != 0) {
        return;
    }
    entry.is_released = true;
    /* After a failure, the hold ends by itself. */
    (void)bpf_map_update_elem(fence->watched_fd, &key, &entry, BPF_EXIST);
}

void fence_set_learnt_port(const struct fence *fence, const struct endpoint *at, bool is_udp, bool is_learnt)
{
    const struct fence_port_key key = {.vip = fence_key_from_addr(&at->addr),
                                       .protocol = is_udp ? IPPROTO_UDP : IPPROTO_TCP,
                                       .number = htons(at->port)};
    const __u64 digest = fence_digest_port(&key.vip, key.protocol, key.number);
    struct fence_port_entry entry = {0};

    if (!is_learnt) {
        (void)bpf_map_delete_elem(fence->learnt_ports_fd, &digest); /* Adding it may have failed. */
        return;
    }
    (void)bpf_map_lookup_elem(fence->new_ports_fd, &digest, &entry); /* The port may be new to this node. */
    if (is_udp) {
        hints_add_learnt(fence->hints, &key.vip);
    }
    entry.key = key;
    entry.counts.is_outgoing = false;
    if (bpf_map_update_elem(fence->learnt_ports_fd, &digest, &entry, BPF_NOEXIST) == 0) {
        (void)bpf_map_delete_elem(fence->new_ports_fd, &digest);
    }
}

static uint64_t exchange_value(struct fence *fence, enum fence_lease key, uint64_t value)
{
    /* The programs read the lease beside it for each packet, so an unchanged value is not written. */
    if (__atomic_load_n(&fence->lease[key], __ATOMIC_ACQUIRE) == value) {
        return value;
    }
    return __atomic_exchange_n(&fence->lease[key], value, __ATOMIC_ACQ_REL);
}

bool fence_take_port_news(struct fence *fence)
{
    return exchange_value(fence, FENCE_LEASE_PORT_NEWS, false) != 0;
}

struct fence_traffic fence_take_traffic(struct fence *fence, bool is_awaited)
{
    return (struct fence_traffic){
        .has_received = exchange_value(fence, FENCE_LEASE_AWAITS_INPUT, is_awaited) == 0,
        .has_sent = exchange_value(fence, FENCE_LEASE_AWAITS_OUTPUT, is_awaited) == 0};
}

static struct addr get_address(const struct fence_key *key)
{
    struct addr vip = {.family = (uint8_t)key->family};

    memcpy(vip.bytes, key->addr, addr_size(&vip));
    return vip;
}

/* Reads up to `n` entries of one map. Returns their number, or -errno. */
static int read_port_map(int fd, uint32_t n, struct fence_port *ret)
{
    AUTO_FREE __u64 *digests = reallocarray(nullptr, n, sizeof *digests);
    AUTO_FREE struct fence_port_entry *entries = reallocarray(nullptr, n, sizeof *entries);
    uint32_t next_bucket;
    int n_read = 0;

    if (digests == nullptr || entries == nullptr) {
        return -ENOMEM;
    }
    int err = bpf_map_lookup_batch(fd, nullptr, &next_bucket, digests, entries, &n, nullptr);
    if (err < 0 && err != -ENOENT) {
        return err; /* ENOENT marks the end of the map. */
    }
    for (uint32_t i = 0; i < n; i++) {
        const struct fence_port_key *key = &entries[i].key;
        if (key->vip.family == 0 || fence_digest_port(&key->vip, key->protocol, key->number) != digests[i]) {
            continue; /* A program is still writing the key. */
        }
        ret[n_read++] =
            (struct fence_port){.at = {.addr = get_address(&key->vip), .port = ntohs((uint16_t)key->number)},
                                .is_udp = key->protocol == IPPROTO_UDP,
                                .counts = entries[i].counts};
    }
    return n_read;
}

int fence_read_ports(const struct fence *fence, size_t n_learnt, struct fence_port **ret)
{
    AUTO_FREE struct fence_port *ports = reallocarray(nullptr, n_learnt + FENCE_NEW_PORTS_MAX, sizeof *ports);

    if (ports == nullptr) {
        return -ENOMEM;
    }
    int n_first = n_learnt > 0 ? read_port_map(fence->learnt_ports_fd, (uint32_t)n_learnt, ports) : 0;
    if (n_first < 0) {
        return n_first;
    }
    int n_second = read_port_map(fence->new_ports_fd, FENCE_NEW_PORTS_MAX, ports + n_first);
    if (n_second < 0) {
        return n_second;
    }
    *ret = ports;
    ports = nullptr;
    return n_first + n_second;
}

static int report_alert(void *ud, void *record, size_t size)
{
    const struct fence_alerts *alerts = ud;
    const struct addr vip = get_address(record);

    alerts->on_alert(alerts->ud, &vip);
    return 0;
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct fence_alerts *alerts = poll->data;

    (void)ring_buffer__consume(alerts->ring); /* It fails only if report_alert() does. */
}

static void release_ring(void *self)
{
    struct fence_alerts *alerts = self;

    ring_buffer__free(alerts->ring);
}

static int start_reading(struct fence_alerts *alerts, int map_fd)
{
    alerts->ring = ring_buffer__new(map_fd, report_alert, alerts, NULL);
    if (alerts->ring == NULL) {
        return -errno;
    }
    int fd = fcntl(map_fd, F_DUPFD_CLOEXEC, 0);
    if (fd < 0) {
        return -errno;
    }
    return handles_add_poll(alerts, &alerts->poll, fd, on_readable);
}

int fence_alerts_open(struct fence_alerts **ret, const struct fence *fence, uv_loop_t *loop,
                      fence_alert_fn *on_alert, void *ud)
{
    struct fence_alerts *alerts = HANDLES_NEW(struct fence_alerts, loop, release_ring);

    if (alerts == NULL) {
        return -ENOMEM;
    }
    alerts->on_alert = on_alert;
    alerts->ud = ud;
    int err = start_reading(alerts, fence->alerts_fd);
    if (err < 0) {
        handles_close(alerts);
        return err;
    }
    *ret = alerts;
    return 0;
}

void fence_alerts_close(struct fence_alerts *alerts)
{
    handles_close(alerts);
}
