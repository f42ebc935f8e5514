/* The eBPF backend of the packet fence; see ebpf.h. */

#include "daemon/fence/ebpf.h"

/* The worker job that closes the eBPF fence. That takes the kernel's rtnl lock, even if the fence stays
 * attached. */
struct close_job
{
    struct job job;
    struct fence *fence;
    bool detaches;
};

struct ebpf
{
    struct fence_backend backend;
    const struct context *context;
    struct fence *fence;
    struct attachment *attachment;
    struct close_job close;
};

static void run_close_job(void *data)
{
    const struct close_job *job = data;

    if (fence_close(job->fence, job->detaches) != 0) {
        log_write(LOG_NETLINK, "what=fence error=\"%s\"", fence_error());
    }
}

static bool has_earlier_fence(const struct fence_backend *backend)
{
    return fence_is_attached_everywhere();
}

static void check_earlier_fence(struct fence_backend *backend)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    attachment_check_earlier_fence(ebpf->attachment);
}

static void attach_fence(struct fence_backend *backend)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    attachment_begin(ebpf->attachment);
}

static bool covers_interface(const struct fence_backend *backend, const char *dev)
{
    const struct ebpf *ebpf = (const struct ebpf *)backend;

    return attachment_is_interface_fenced(ebpf->attachment, dev);
}

static const char *get_last_error(const struct fence_backend *backend)
{
    const struct ebpf *ebpf = (const struct ebpf *)backend;

    return attachment_last_error(ebpf->attachment);
}

static void set_lease(struct fence_backend *backend, time_ns end)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    fence_set_lease(ebpf->fence, end);
}

static void seal_fence(struct fence_backend *backend)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    fence_seal(ebpf->fence);
}

static void close_fence(struct fence_backend *backend, bool has_addresses_left)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    ebpf->close = (struct close_job){.job = {.work = run_close_job, .data = &ebpf->close},
                                     .fence = ebpf->fence,
                                     .detaches = !has_addresses_left};
    worker_queue(ebpf->context->workers[WORKER_FENCE], &ebpf->close.job);
}

static int replace_vips(struct fence_backend *backend, const struct addr *vips, size_t n)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    return fence_vips_replace(ebpf->fence, vips, n);
}

static int set_here(struct fence_backend *backend, const struct addr *vips, size_t n, enum fence_here here)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    return fence_vips_here(ebpf->fence, vips, n, here);
}

static int set_vip_links(struct fence_backend *backend, const struct addr *vips,
                         const struct fence_vip_links *links, size_t n)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    return fence_set_vip_links(ebpf->fence, vips, links, n);
}

static int replace_port_rules(struct fence_backend *backend, const struct port_rules *rules)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    return fence_replace_port_rules(ebpf->fence, rules);
}

static int replace_expiring_vips(struct fence_backend *backend, const struct fence_expiring_vips *vips)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    return fence_replace_expiring_vips(ebpf->fence, vips);
}

static void set_address_lifetime(struct fence_backend *backend, uint64_t lifetime_ms)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    fence_set_lifetime(ebpf->fence, daemon_now() + lifetime_ms * MS);
}

static int set_kernel_state(struct fence_backend *backend, const struct addr *vips, size_t n,
                            enum fence_kernel state)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    return fence_vips_kernel(ebpf->fence, vips, n, state);
}

static int set_link(struct fence_backend *backend, uint32_t ifindex, const struct fence_link *link)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    return fence_set_link(ebpf->fence, ifindex, link);
}

static int delete_link(struct fence_backend *backend, uint32_t ifindex)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    return fence_delete_link(ebpf->fence, ifindex);
}

static bool poll_drops(struct fence_backend *backend, uint64_t *ret_digest)
{
    struct ebpf *ebpf = (struct ebpf *)backend;

    *ret_digest = fence_take_dropped_digest(ebpf->fence);
    return *ret_digest != 0;
}

static const struct fence_ops EBPF_OPS = {
    .name = "kernel",
    .has_earlier = has_earlier_fence,
    .check_earlier = check_earlier_fence,
    .attach = attach_fence,
    .covers_interface = covers_interface,
    .get_last_error = get_last_error,
    .set_lease = set_lease,
    .seal = seal_fence,
    .close = close_fence,
    .replace_vips = replace_vips,
    .set_here = set_here,
    .set_vip_links = set_vip_links,
    .replace_port_rules = replace_port_rules,
    .replace_expiring_vips = replace_expiring_vips,
    .set_address_lifetime = set_address_lifetime,
    .set_kernel_state = set_kernel_state,
    .set_link = set_link,
    .delete_link = delete_link,
    .poll_drops = poll_drops,
};

struct fence_backend *ebpf_backend_new(const struct context *context, struct fence *fence,
                                       struct attachment *attachment, const struct fence_listener *listener)
{
    struct ebpf *ebpf = daemon_alloc(sizeof *ebpf);

    *ebpf =
        (struct ebpf){.backend.ops = &EBPF_OPS, .context = context, .fence = fence, .attachment = attachment};
    attachment_set_fence(attachment, fence, listener);
    return &ebpf->backend;
}
