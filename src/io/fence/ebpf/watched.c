/* Uses the packet fence's maps of watched_map.h, and its ring buffer `alerts`; see watched.h. */

#include "io/fence/ebpf/watched.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/heap.h"
#include "io/fence/ebpf/private.h"
#include "io/process/clock.h"
#include "io/process/handles.h"

#define NS_PER_MS 1000000u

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

    int err = bpf_map_update_elem(fence->watched_fd, &key, &entry, BPF_NOEXIST);
    if (err < 0) {
        return err;
    }
    (void)__atomic_add_fetch(&fence->lease[FENCE_LEASE_N_WATCHED], 1, __ATOMIC_RELEASE);
    return 0;
}

void fence_unwatch_vip(struct fence *fence, const struct addr *vip)
{
    const struct fence_key key = fence_key_from_addr(vip);

    if (bpf_map_delete_elem(fence->watched_fd, &key) == 0) {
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

void fence_add_served_port(struct fence *fence, const struct endpoint *at, uint8_t protocol, uint64_t idle_ms)
{
    const struct fence_port_key key = {
        .vip = fence_key_from_addr(&at->addr), .protocol = protocol, .number = htons(at->port)};
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
    uint64_t answered_ns = now_ns - MIN(idle_ms * NS_PER_MS, now_ns - 1);
    struct fence_port_counts counts = {0};

    (void)bpf_map_lookup_elem(fence->served_ports_fd, &key, &counts); /* The port may be new here. */
    counts.n_clients = FENCE_CLIENTS_MIN;
    counts.answered_ns = MAX(counts.answered_ns, answered_ns);
    /* After a failure, the fence learns the port from its clients. */
    (void)bpf_map_update_elem(fence->served_ports_fd, &key, &counts, BPF_ANY);
}

void fence_add_known_clients(struct fence *fence, const uint32_t tags[FENCE_KNOWN_CLIENTS_N])
{
    FOR_FIRST(tag, tags, FENCE_KNOWN_CLIENTS_N) {
        const uint32_t index = FENCE_KNOWN_CLIENT_INDEX(*tag);

        if (*tag != 0) {
            /* After a failure, the client counts as a stranger. */
            (void)bpf_map_update_elem(fence->known_clients_fd, &index, tag, BPF_ANY);
        }
    }
}

int fence_read_known_clients(const struct fence *fence, uint32_t ret[FENCE_KNOWN_CLIENTS_N])
{
    uint32_t indexes[FENCE_KNOWN_CLIENTS_N];
    uint32_t n = FENCE_KNOWN_CLIENTS_N;
    uint32_t next_index;

    int err = bpf_map_lookup_batch(fence->known_clients_fd, NULL, &next_index, indexes, ret, &n, NULL);
    return err == -ENOENT ? 0 : err; /* ENOENT marks the end of the map. */
}

static uint64_t exchange_value(struct fence *fence, enum fence_lease key, uint64_t value)
{
    /* The programs read the lease beside it for each packet, so an unchanged value is not written. */
    if (__atomic_load_n(&fence->lease[key], __ATOMIC_ACQUIRE) == value) {
        return value;
    }
    return __atomic_exchange_n(&fence->lease[key], value, __ATOMIC_ACQ_REL);
}

enum fence_port_news fence_take_port_news(struct fence *fence)
{
    return (enum fence_port_news)exchange_value(fence, FENCE_LEASE_PORT_NEWS, FENCE_NEWS_NONE);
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

static uint64_t get_age_ms(uint64_t then_ns, uint64_t now_ns)
{
    return then_ns == 0 ? UINT64_MAX : (now_ns - MIN(then_ns, now_ns)) / NS_PER_MS;
}

int fence_read_ports(const struct fence *fence, struct fence_port ret[FENCE_PORTS_MAX])
{
    AUTO_FREE struct fence_port_key *keys = HEAP_NEW(struct fence_port_key, FENCE_PORTS_MAX);
    AUTO_FREE struct fence_port_counts *counts = HEAP_NEW(struct fence_port_counts, FENCE_PORTS_MAX);
    uint32_t n = FENCE_PORTS_MAX;
    uint32_t next_bucket;

    if (keys == NULL || counts == NULL) {
        return -ENOMEM;
    }
    int err = bpf_map_lookup_batch(fence->served_ports_fd, NULL, &next_bucket, keys, counts, &n, NULL);
    if (err < 0 && err != -ENOENT) {
        return err; /* ENOENT marks the end of the map. */
    }
    uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
    for (uint32_t i = 0; i < n; i++) {
        ret[i] = (struct fence_port){
            .at = {.addr = get_address(&keys[i].vip), .port = ntohs((uint16_t)keys[i].number)},
            .protocol = (uint8_t)keys[i].protocol,
            .has_served = counts[i].n_clients >= FENCE_CLIENTS_MIN,
            .is_refusing = counts[i].n_refusals >= FENCE_CLIENTS_MIN,
            .answer_tenure = counts[i].tenure,
            .refusal_tenure = counts[i].refusal_tenure,
            .answered_ago_ms = get_age_ms(counts[i].answered_ns, now_ns),
            .refusing_for_ms = get_age_ms(counts[i].first_refused_ns, now_ns),
            .refused_ago_ms = get_age_ms(counts[i].last_refused_ns, now_ns),
            .totals_tenure = counts[i].totals_tenure,
            .n_attempts = counts[i].total_attempts,
            .n_known_attempts = counts[i].total_known_attempts,
            .n_answers = counts[i].total_answers,
            .n_refusals = counts[i].total_refusals,
        };
    }
    return (int)n;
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
