/* Chooses the backend of the packet fence, and passes calls on to it; see packet_fence.h. */

#include "daemon/fence/packet_fence.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/fence/drop_watch.h"
#include "daemon/fence/ebpf.h"
#include "daemon/fence/nftables.h"
#include "daemon/fence/none.h"
#include "io/process/privilege.h"

struct packet_fence
{
    const struct context *context;
    struct own_report *own_report;
    struct attachment *attachment;
    struct fence_listener listener;     /* the callbacks of the higher modules */
    struct fence_listener own_listener; /* the callbacks that the backends get */

    struct fence_backend *none;
    struct fence_backend *opened;  /* the eBPF or nftables backend, or NULL */
    struct fence_backend *backend; /* `opened` while that is open, and otherwise `none` */
    struct fence *ebpf;            /* NULL unless the eBPF backend is open */

    char ebpf_error[NODE_FAULT_TEXT_SIZE]; /* why the kernel has refused the eBPF fence, or "" */
    const char *why_not_ebpf;
    int lock_fd; /* the namespace's lock, which a node without the eBPF fence takes itself */
    bool has_lock;
    bool has_begun_attaching;
    bool is_attached;
    struct drop_watch drops;
};

/* ---------------------------------------------------------------- Using the backend */

struct fence_backend *packet_fence_get_backend(const struct packet_fence *fence)
{
    return fence->backend;
}

struct fence *packet_fence_get_ebpf(const struct packet_fence *fence)
{
    return fence->ebpf;
}

bool packet_fence_exists(const struct packet_fence *fence)
{
    return fence->backend != fence->none;
}

bool packet_fence_has_fault(const struct packet_fence *fence)
{
    return node_faults_include_packet_fence(&own_report_get(fence->own_report)->faults);
}

bool packet_fence_is_unfenced_witness(const struct packet_fence *fence)
{
    return fence->context->config->witness && packet_fence_has_fault(fence);
}

bool packet_fence_is_locked(const struct packet_fence *fence)
{
    return fence->ebpf != NULL || fence->has_lock;
}

bool packet_fence_has_earlier(const struct packet_fence *fence)
{
    return fence->backend->ops->has_earlier(fence->backend);
}

void packet_fence_check_earlier(struct packet_fence *fence)
{
    if (!fence->has_begun_attaching && !context_is_stopping(fence->context)) {
        fence->backend->ops->check_earlier(fence->backend);
    }
}

void packet_fence_attach(struct packet_fence *fence)
{
    fence->has_begun_attaching = true;
    fence->backend->ops->attach(fence->backend);
}

bool packet_fence_is_attached(const struct packet_fence *fence)
{
    return fence->is_attached;
}

bool packet_fence_covers_interface(const struct packet_fence *fence, const char *dev)
{
    return !packet_fence_has_fault(fence) && fence->backend->ops->covers_interface(fence->backend, dev);
}

void packet_fence_set_lease(struct packet_fence *fence, time_ns end)
{
    fence->backend->ops->set_lease(fence->backend, end);
}

void packet_fence_set_link_deadline(struct packet_fence *fence, time_ns end)
{
    struct fence *ebpf = packet_fence_get_ebpf(fence);

    if (ebpf != NULL) {
        fence_set_link_deadline(ebpf, end);
    }
}

int packet_fence_replace_expiring_vips(const struct packet_fence *fence,
                                       const struct fence_expiring_vips *vips)
{
    if (!packet_fence_exists(fence)) {
        return 0;
    }
    return fence->backend->ops->replace_expiring_vips(fence->backend, vips);
}

void packet_fence_set_address_lifetime(const struct packet_fence *fence, uint64_t lifetime_ms)
{
    if (packet_fence_exists(fence)) {
        fence->backend->ops->set_address_lifetime(fence->backend, lifetime_ms);
    }
}

void packet_fence_seal(struct packet_fence *fence)
{
    fence->backend->ops->seal(fence->backend);
}

void packet_fence_poll_drops(struct packet_fence *fence)
{
    const struct context *context = fence->context;
    uint64_t digest = 0;

    if (fence->backend->ops->poll_drops == NULL ||
        !fence->backend->ops->poll_drops(fence->backend, &digest)) {
        return;
    }
    /* A node without a quorum does not know who has the VIPs, and reports that problem instead. */
    if (core_has_quorum(context->core, daemon_now())) {
        drop_watch_record(&fence->drops, context->table, context_own_slot(context), digest, daemon_now_ms());
    }
}

const struct addr *packet_fence_get_dropped_vip(const struct packet_fence *fence)
{
    return drop_watch_is_lasting(&fence->drops, daemon_now_ms()) ? &fence->drops.vip : NULL;
}

const char *packet_fence_get_last_error(const struct packet_fence *fence)
{
    return fence->backend->ops->get_last_error(fence->backend);
}

const char *packet_fence_get_kind(const struct packet_fence *fence)
{
    return packet_fence_has_fault(fence) ? "none" : fence->backend->ops->name;
}

const char *packet_fence_explain_kind(const struct packet_fence *fence)
{
    if (packet_fence_has_fault(fence)) {
        return own_report_get(fence->own_report)->faults.fence;
    }
    if (fence->why_not_ebpf != NULL) {
        return fence->why_not_ebpf;
    }
    const char *error = packet_fence_get_last_error(fence);
    return error[0] != '\0' ? error : NULL;
}

/* ---------------------------------------------------------------- Choosing the backend */

/* Returns whether an error means that this host cannot have a fence, so that another start would fail, too.
 */
static bool is_refusal(int err)
{
    return err == -EOPNOTSUPP || err == -EPERM;
}

/* Takes the lock that keeps a second daemon out of the network namespace. Otherwise the eBPF fence has it. */
static int lock_without_ebpf(struct packet_fence *fence)
{
    if (fence->has_lock) {
        return 0;
    }
    int err = fence_lock(&fence->lock_fd);
    if (err < 0) {
        return err;
    }
    fence->has_lock = true;
    return 0;
}

static int open_ebpf(struct packet_fence *fence)
{
    int err = fence_open(&fence->ebpf);

    if (err < 0) {
        TEXT_COPY(fence->ebpf_error, fence_error());
        return err;
    }
    fence->opened = ebpf_backend_new(fence->context, fence->ebpf, fence->attachment, &fence->own_listener);
    fence->backend = fence->opened;
    return fence_vips_replace(fence->ebpf, NULL, 0);
}

static int open_nftables(struct packet_fence *fence)
{
    int err = lock_without_ebpf(fence);

    if (err < 0) {
        return err;
    }
    err = nftables_backend_open(fence->context, fence->own_report, &fence->own_listener, &fence->opened);
    if (err < 0) {
        return err;
    }
    fence->backend = fence->opened;
    fence->why_not_ebpf = fence->ebpf_error[0] != '\0' ? fence->ebpf_error
                                                       : "the node configuration file sets 'fence: nftables'";
    log_write(LOG_FENCE_NFTABLES, "why=\"%s\"", fence->why_not_ebpf);
    return 0;
}

/* Opens the fence that the node's file asks for. Returns 0, or a negative errno that fence_error() describes.
 */
static int open_configured_fence(struct packet_fence *fence)
{
    const struct config *config = fence->context->config;
    int err = 0;

    switch (config->fence) {
    case CONFIG_FENCE_AUTO:
        err = open_ebpf(fence);
        /* A witness has no reason to change the host's firewall. */
        if (is_refusal(err) && !config->witness) {
            err = open_nftables(fence);
        }
        break;
    case CONFIG_FENCE_KERNEL:
        err = open_ebpf(fence);
        break;
    case CONFIG_FENCE_NFTABLES:
        err = open_nftables(fence);
        break;
    case CONFIG_FENCE_ADDRESSES:
        fence->why_not_ebpf = "the node configuration file sets 'fence: addresses'";
        err = lock_without_ebpf(fence);
        if (err == 0) {
            log_write(LOG_FENCE_WEAK, "node=%s", fence->context->name);
        }
        break;
    }
    return err;
}

static const char *advise_on_error(const struct packet_fence *fence, int err)
{
    if (err == -EADDRINUSE) {
        return "Stop that vipd first: a host can be only one node of one cluster";
    }
    if (!is_refusal(err)) {
        return "Start vipd again when the host has enough memory and file descriptors";
    }
    if (fence->context->config->fence == CONFIG_FENCE_KERNEL) {
        return "Remove 'fence: kernel' from the node configuration file, so that vipd can fall back to "
               "nftables";
    }
    return "To run without a packet fence, set 'fence: addresses' in the node configuration file; a vipd "
           "that hangs can then keep a VIP for several seconds";
}

static int log_fatal_error(const struct packet_fence *fence, int err, const char *why)
{
    /* The advice is a part of `what`, because `vipctl init` and `vipctl join` show only that field. */
    log_write(LOG_FATAL, "what=\"%s. %s\"", why, advise_on_error(fence, err));
    return is_refusal(err) ? -EOPNOTSUPP : err;
}

/* The fault makes the node report every interface as down, so that it never adds an address. */
static int continue_without_fence(struct packet_fence *fence, const char *why)
{
    log_write(fence->context->config->witness ? LOG_FENCE_WITNESS : LOG_FENCE_REFUSED, "why=\"%s\"", why);
    own_report_set_fence_fault(fence->own_report, why);

    int err = lock_without_ebpf(fence);
    if (err < 0) {
        return log_fatal_error(fence, err, fence_error());
    }
    return 0;
}

int packet_fence_open(struct packet_fence *fence, bool is_member)
{
    bool is_witness = fence->context->config->witness;
    char why[2 * NODE_FAULT_TEXT_SIZE];

    if (is_witness && !privilege_has_network_capabilities()) {
        return continue_without_fence(fence, "vipd runs without CAP_NET_ADMIN or CAP_NET_RAW");
    }
    int err = open_configured_fence(fence);
    if (err == 0) {
        return 0;
    }
    if (fence->ebpf_error[0] != '\0' && fence->has_lock) { /* Both fences have failed. */
        TEXT_PRINT(why, "%s; %s", fence->ebpf_error, fence_error());
    } else {
        TEXT_COPY(why, fence_error());
    }
    /* A member stays, because the others may need its vote: an update of the kernel can reach most nodes in
     * one night. A host that is about to become a member ends, so that the person who sets it up learns of
     * the fault at once. */
    if (is_refusal(err) && (is_member || is_witness)) {
        return continue_without_fence(fence, why);
    }
    return log_fatal_error(fence, err, why);
}

void packet_fence_remove_earlier(struct packet_fence *fence)
{
    if (!privilege_has_network_capabilities()) {
        return;
    }
    bool uses_nftables = packet_fence_exists(fence) && fence->ebpf == NULL;
    if (!uses_nftables) {
        nftables_delete_leftovers();
    }
    if (!fence->ebpf &&
        (hook_detach_everywhere(PROGRAM_BALANCER) < 0 || hook_detach_everywhere(PROGRAM_FENCE) < 0)) {
        log_write(LOG_NETLINK, "what=\"removing the packet fence of the previous vipd process\" error=\"%s\"",
                  fence_error());
    }
}

void packet_fence_close(struct packet_fence *fence, bool has_addresses_left)
{
    fence->backend->ops->close(fence->backend, has_addresses_left);
    fence->backend = fence->none;
    fence->ebpf = NULL;
    if (fence->has_lock) {
        (void)close(fence->lock_fd);
        fence->has_lock = false;
    }
}

/* ---------------------------------------------------------------- Creating and freeing the module */

static void on_attached(void *ud)
{
    struct packet_fence *fence = ud;

    if (!fence->context->caught_up) {
        return; /* packet_fence_attach() is called again when the log has been applied. */
    }
    fence->is_attached = true;
    fence->listener.attached(fence->listener.ud);
}

static void on_coverage_changed(void *ud)
{
    struct packet_fence *fence = ud;

    fence->listener.coverage_changed(fence->listener.ud);
}

static void on_earlier_fence_incomplete(void *ud)
{
    struct packet_fence *fence = ud;

    fence->listener.earlier_fence_incomplete(fence->listener.ud);
}

struct packet_fence *packet_fence_new(const struct context *context, struct own_report *own_report,
                                      struct attachment *attachment, const struct fence_listener *listener)
{
    struct packet_fence *fence = daemon_alloc(sizeof *fence);

    fence->context = context;
    fence->own_report = own_report;
    fence->attachment = attachment;
    fence->listener = *listener;
    fence->own_listener = (struct fence_listener){.attached = on_attached,
                                                  .coverage_changed = on_coverage_changed,
                                                  .earlier_fence_incomplete = on_earlier_fence_incomplete,
                                                  .ud = fence};
    fence->none = none_backend_new(&fence->own_listener);
    fence->backend = fence->none;
    return fence;
}

void packet_fence_free(struct packet_fence *fence)
{
    free(fence->opened);
    free(fence->none);
    free(fence);
}
