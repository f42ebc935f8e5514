/* Writes the packet fence's map `watched`, and reads its ring buffer `alerts`; see watched.h. */

#include "io/fence/watched.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "io/fence/private.h"
#include "io/fence/watched_map.h"
#include "io/process/handles.h"

struct fence_alerts
{
    struct handles handles;
    uv_poll_t poll;
    struct ring_buffer *ring;
    fence_alert_fn *on_alert;
    void *ud;
};

int fence_watch_vip(struct fence *fence, const struct addr *vip, uint64_t tenure)
{
    const struct fence_key key = fence_key_from_addr(vip);
    const struct fence_watched entry = {.tenure = tenure};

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

static int report_alert(void *ud, void *record, size_t size)
{
    const struct fence_alerts *alerts = ud;
    const struct fence_key *key = record;
    struct addr vip = {.family = (uint8_t)key->family};

    memcpy(vip.bytes, key->addr, addr_size(&vip));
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
