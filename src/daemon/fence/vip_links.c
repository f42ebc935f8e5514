/* Writes the VIPs' interfaces into the packet fence; see vip_links.h. */

#include "daemon/fence/vip_links.h"

#include <assert.h>
#include <stdlib.h>

#include "base/fnv.h"
#include "io/net/device.h"

#define BATCH_MAX 256

#define HASH_VALUE(hash, value) fnv64_update(hash, &(value), sizeof(value))

/* What the fence has for one VIP. */
struct written_vip
{
    uint64_t settings_hash; /* 0 for a free slot */
    struct fence_vip_links links;
};

struct written_link
{
    uint32_t ifindex;
    bool is_current; /* The running poll has visited the interface. */
    struct fence_link link;
};

/* The node's interfaces that can carry VIPs. */
struct own_links
{
    const struct link *links;
    int n;
    uint32_t ifindexes[LINK_NAMES_MAX];
};

struct vip_links
{
    const struct context *context;
    const struct own_report *own_report;
    const struct packet_fence *fence;

    /* A search for the interfaces of all VIPs is slow, so it is repeated only if one of these has changed. */
    uint64_t host_hash;
    uint64_t definitions_index;
    uint64_t addresses_version;

    int n_used;
    int n_written_links;
    int vips_end;
    size_t n_batched;
    uint32_t used_ifindexes[LINK_NAMES_MAX]; /* the interfaces of all VIPs */
    struct addr batched_addrs[BATCH_MAX];
    struct fence_vip_links batched_links[BATCH_MAX];
    struct written_link written_links[FENCE_LINKS_MAX];
    struct written_vip vips[VIPS_MAX];
};

/* ------------------------------------------------- The interfaces' properties, which only the eBPF fence
 * needs */

static struct written_link *find_written_link(struct vip_links *links, uint32_t ifindex)
{
    FOR_FIRST(written, links->written_links, links->n_written_links) {
        if (written->ifindex == ifindex) {
            return written;
        }
    }
    return NULL;
}

static int write_link(struct vip_links *links, uint32_t ifindex, const struct fence_link *link)
{
    struct written_link *written = find_written_link(links, ifindex);

    if (written == NULL) {
        if (links->n_written_links == FENCE_LINKS_MAX) {
            return 0;
        }
        written = &links->written_links[links->n_written_links];
        links->n_written_links++;
        *written =
            (struct written_link){.ifindex = ifindex}; /* To the fence, a missing entry is all zeros. */
    }
    written->is_current = true;
    if (memcmp(&written->link, link, sizeof *link) == 0) {
        return 0;
    }
    written->link = *link;
    struct fence_backend *backend = packet_fence_get_backend(links->fence);
    return backend->ops->set_link(backend, ifindex, link);
}

static int delete_outdated_links(struct vip_links *links)
{
    struct fence_backend *backend = packet_fence_get_backend(links->fence);

    for (int i = links->n_written_links - 1; i >= 0; i--) {
        struct written_link *written = &links->written_links[i];
        if (written->is_current) {
            written->is_current = false;
            continue;
        }
        int err = backend->ops->delete_link(backend, written->ifindex);
        if (err < 0) {
            return err;
        }
        links->n_written_links--;
        *written = links->written_links[links->n_written_links];
    }
    return 0;
}

static bool is_interface_used(const struct vip_links *links, uint32_t ifindex)
{
    FOR_FIRST(used, links->used_ifindexes, links->n_used) {
        if (*used == ifindex) {
            return true;
        }
    }
    return false;
}

int vip_links_poll_interfaces(struct vip_links *links)
{
    if (packet_fence_get_backend(links->fence)->ops->set_link == NULL) {
        return 0;
    }
    const struct mirror *mirror = netlink_mirror(links->context->netlink);
    bool forwards_ipv6 = links->n_used > 0 && device_read_sysctl(6, "all", "forwarding") > '0';

    FOR_MIRROR_LINKS(interface, mirror) {
        const struct mirror_link *bridge = mirror_link(mirror, interface->bridge);
        struct fence_link link = {0};
        if (bridge != NULL && is_interface_used(links, (uint32_t)bridge->ifindex)) {
            link.bridge = (uint32_t)bridge->ifindex;
            memcpy(&link.bridge_mac, bridge->mac, sizeof bridge->mac);
        } else if (is_interface_used(links, (uint32_t)interface->ifindex)) {
            link.forwards_ipv4 = device_read_sysctl(4, interface->name, "forwarding") > '0';
            link.forwards_ipv6 = forwards_ipv6;
        } else {
            continue;
        }
        int err = write_link(links, (uint32_t)interface->ifindex, &link);
        if (err < 0) {
            return err;
        }
    }
    return delete_outdated_links(links);
}

/* ------------------------------------------------------------------ The interfaces of each VIP */

/* A daemon attaches its fence before it builds its first report. Until then, the table has the last one. */
static void list_own_links(const struct vip_links *links, const struct table *table, struct own_links *ret)
{
    const struct report *report = own_report_get(links->own_report);
    int self = table_node_by_id(table, links->context->self);

    ret->links = report->links;
    ret->n = report->n_links;
    if (ret->n == 0 && self != SLOT_NONE) {
        ret->links = table->nodes[self].links;
        ret->n = table->nodes[self].n_links;
    }
    assert(ret->n <= LINK_NAMES_MAX);
    for (int i = 0; i < ret->n; i++) {
        ret->ifindexes[i] = netlink_index(links->context->netlink, ret->links[i].name);
    }
}

/* Hashes those properties of the host on which the interfaces of a VIP depend. */
static uint64_t hash_host(const struct own_links *own, const struct mirror *mirror)
{
    uint64_t hash = HASH_VALUE(FNV64_OFFSET_BASIS, mirror->loopback_version);

    for (int i = 0; i < own->n; i++) {
        const struct link *link = &own->links[i];
        const uint8_t flags[] = {link->up, link->no_ipv6, link->bgp, link->out};
        hash = HASH_VALUE(hash, own->ifindexes[i]);
        hash = HASH_VALUE(hash, flags);
        hash = fnv64_update(hash, link->name, strlen(link->name));
        hash = fnv64_update(hash, link->prefixes, link->n_prefixes * sizeof link->prefixes[0]);
    }
    return hash;
}

/* Hashes those settings of a VIP on which its interfaces depend. */
static uint64_t hash_vip_settings(const struct vip *vip)
{
    const uint8_t flags[] = {vip->address.len, vip->settings.bgp, vip_is_attached(vip)};
    uint64_t hash = HASH_VALUE(FNV64_OFFSET_BASIS, flags);

    hash = fnv64_update(hash, vip->address.addr.bytes, addr_size(&vip->address.addr));
    return fnv64_update(hash, vip->settings.dev, strlen(vip->settings.dev));
}

/* Adds an interface, unless it is there already or there is no space. */
static void add_interface(struct fence_vip_links *found, uint32_t ifindex)
{
    FOR_ALL(entry, found->ifindexes) {
        if (*entry == 0 || *entry == ifindex) {
            *entry = ifindex;
            return;
        }
    }
}

static struct fence_vip_links find_interfaces(const struct own_links *own, const struct vip *vip,
                                              const struct fence_vip_links *previous)
{
    struct fence_vip_links found = {0};
    const struct link *best = links_find(own->links, own->n, vip);

    if (best != NULL) {
        add_interface(&found, own->ifindexes[best - own->links]);
    }
    if (!vip->settings.bgp) {
        return found;
    }
    /* A routed VIP's packets come from every router, including one whose session this node has lost. */
    for (int i = 0; i < own->n; i++) {
        if (links_find(&own->links[i], 1, vip) != NULL) {
            add_interface(&found, own->ifindexes[i]);
        }
    }
    FOR_ALL(ifindex, previous->ifindexes) {
        add_interface(&found, *ifindex);
    }
    return found;
}

static int flush_batch(struct vip_links *links)
{
    size_t n = links->n_batched;

    links->n_batched = 0;
    if (n == 0) {
        return 0;
    }
    struct fence_backend *backend = packet_fence_get_backend(links->fence);
    return backend->ops->set_vip_links(backend, links->batched_addrs, links->batched_links, n);
}

static int update_vip(struct vip_links *links, const struct own_links *own, const struct vip *vip, int slot,
                      bool has_host_changed)
{
    struct written_vip *written = &links->vips[slot];

    uint64_t settings_hash = hash_vip_settings(vip);
    bool is_new = settings_hash != written->settings_hash;
    if (is_new) {
        *written = (struct written_vip){.settings_hash = settings_hash};
    } else if (!has_host_changed) {
        return 0;
    }
    /* A backend for direct server return has the VIP on `lo`, and must get its packets. */
    struct fence_vip_links found = {0};
    if (!mirror_has_loopback_address(netlink_mirror(links->context->netlink), &vip->address.addr)) {
        found = find_interfaces(own, vip, &written->links);
    }
    if (!is_new && memcmp(&found, &written->links, sizeof found) == 0) {
        return 0;
    }
    written->links = found;
    links->batched_addrs[links->n_batched] = vip->address.addr;
    links->batched_links[links->n_batched] = found;
    links->n_batched++;
    if (links->n_batched == BATCH_MAX) {
        return flush_batch(links);
    }
    return 0;
}

static void list_used_interfaces(struct vip_links *links)
{
    links->n_used = 0;
    FOR_FIRST(vip, links->vips, links->vips_end) {
        FOR_ALL(ifindex, vip->links.ifindexes) {
            if (*ifindex != 0 && links->n_used < LINK_NAMES_MAX && !is_interface_used(links, *ifindex)) {
                links->used_ifindexes[links->n_used] = *ifindex;
                links->n_used++;
            }
        }
    }
}

int vip_links_update(struct vip_links *links, const struct table *table, const struct addr *fenced,
                     uint64_t addresses_version)
{
    struct own_links own;

    list_own_links(links, table, &own);
    uint64_t host_hash = hash_host(&own, netlink_mirror(links->context->netlink));
    bool has_host_changed = host_hash != links->host_hash;
    if (!has_host_changed && table_get_definitions_index(table) == links->definitions_index &&
        addresses_version == links->addresses_version) {
        return 0;
    }
    links->host_hash = host_hash;
    links->definitions_index = table_get_definitions_index(table);
    links->addresses_version = addresses_version;

    for (int slot = 0; slot < MAX(table->vips_end, links->vips_end); slot++) {
        const struct vip *vip = &table->vips[slot];
        bool is_in_fence = vip->used && addr_equal(&vip->address.addr, &fenced[slot]);
        if (!is_in_fence || addr_zone(&vip->address.addr) != 0) { /* Link-local VIPs are not covered. */
            links->vips[slot] = (struct written_vip){0};
            continue;
        }
        int err = update_vip(links, &own, vip, slot, has_host_changed);
        if (err < 0) {
            return err;
        }
    }
    links->vips_end = table->vips_end;
    int err = flush_batch(links);
    if (err < 0) {
        return err;
    }
    list_used_interfaces(links);
    return vip_links_poll_interfaces(links);
}

/* ------------------------------------------------------------------ Creating and freeing the module */

struct vip_links *vip_links_new(const struct context *context, const struct own_report *own_report,
                                const struct packet_fence *fence)
{
    struct vip_links *links = daemon_alloc(sizeof *links);

    links->context = context;
    links->own_report = own_report;
    links->fence = fence;
    return links;
}

void vip_links_free(struct vip_links *links)
{
    free(links);
}
