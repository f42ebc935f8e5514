#include "daemon/context.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "io/process/pages.h"

void context_post_event(const struct context *context, const struct event *event)
{
    context->ops->post_event(context->ud, event);
}

void context_post_result(const struct context *context, const struct event *event)
{
    context->ops->post_result(context->ud, event);
}

void context_stop(const struct context *context, int exit_status)
{
    context->ops->stop(context->ud, exit_status);
}

void context_fail(const struct context *context, const char *what)
{
    if (!context_is_stopping(context)) {
        log_write(LOG_FATAL, "what=\"%s\"", what);
    }
    context_stop(context, 1);
}

const char *context_node_name(const struct context *context, uint64_t id)
{
    const struct node *node = context_find_node(context, id);

    if (node) {
        return node->name;
    }
    if (id >= 1 && id <= (uint64_t)context->config->n_peers) {
        return context->config->peers[id - 1].name;
    }
    return "?";
}

bool context_may_hold(const struct context *context, int slot)
{
    return core_may_hold(context->core, slot, daemon_now());
}

const char *context_find_interface_with_address(const struct context *context, const struct addr *addr)
{
    const struct mirror *cache = netlink_mirror(context->netlink);
    const struct mirror_address *entry = mirror_find(cache, addr);

    return entry ? mirror_name(cache, entry->ifindex) : "";
}

[[noreturn]] void daemon_exit_without_memory(void)
{
    log_write(LOG_FATAL, "what=\"out of memory\"");
    log_stop();
    _Exit(1);
}

void *daemon_alloc(size_t size)
{
    void *memory = pages_sparse(size);

    if (!memory) {
        daemon_exit_without_memory();
    }
    /* calloc() writes zeros to what it takes from the heap, so those pages are resident even if unused. */
    pages_give_back(memory, size);
    return memory;
}

time_ns daemon_now(void)
{
    return clock_ns(CLOCK_BOOTTIME);
}

uint64_t daemon_now_ms(void)
{
    return daemon_now() / MS;
}

int64_t daemon_wall_ms(void)
{
    return (int64_t)(clock_ns(CLOCK_REALTIME) / MS);
}

uint64_t daemon_random(void)
{
    uint64_t value = 0;

    while (value == 0) {
        if (getrandom(&value, sizeof value, 0) != sizeof value) {
            abort();
        }
    }
    return value;
}

int log_error(enum log_id id, const char *what, int err)
{
    if (err < 0) {
        log_write(id, "what=%s error=\"%s\"", what, strerror(-err));
    }
    return err;
}
