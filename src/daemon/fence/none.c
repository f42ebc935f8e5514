/* The backend of a node without a packet fence; see none.h. */

#include "daemon/fence/none.h"

struct none
{
    struct fence_backend backend;
    const struct fence_listener *listener;
};

static bool has_earlier_fence(const struct fence_backend *backend)
{
    return false;
}

static void check_earlier_fence(struct fence_backend *backend)
{
    /* This node has adopted no address, so it does not rely on an earlier fence. */
}

static void attach_fence(struct fence_backend *backend)
{
    struct none *none = (struct none *)backend;

    none->listener->attached(none->listener->ud);
}

static bool covers_interface(const struct fence_backend *backend, const char *dev)
{
    return true;
}

static const char *get_last_error(const struct fence_backend *backend)
{
    return "";
}

static void set_lease(struct fence_backend *backend, time_ns end)
{
}

static void seal_fence(struct fence_backend *backend)
{
}

static void close_fence(struct fence_backend *backend, bool has_addresses_left)
{
}

static int replace_vips(struct fence_backend *backend, const struct addr *vips, size_t n)
{
    return 0;
}

static int set_here(struct fence_backend *backend, const struct addr *vips, size_t n, enum fence_here here)
{
    return 0;
}

static int set_vip_links(struct fence_backend *backend, const struct addr *vips,
                         const struct fence_vip_links *links, size_t n)
{
    return 0;
}

static int replace_port_rules(struct fence_backend *backend, const struct port_rules *rules)
{
    return 0;
}

static const struct fence_ops NONE_OPS = {
    .name = "addresses",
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
};

struct fence_backend *none_backend_new(const struct fence_listener *listener)
{
    struct none *none = daemon_alloc(sizeof *none);

    *none = (struct none){.backend.ops = &NONE_OPS, .listener = listener};
    return &none->backend;
}
