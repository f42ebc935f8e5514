/* Makes this host forget ICMP redirects for routed VIPs after a move; see redirects.h. */

#include "daemon/vip/redirects.h"

#include <stdlib.h>

#include "io/net/redirect.h"

/* The router redirects to the previous owner again until it has the new route, so one removal is not enough.
 */
#define WATCH_AFTER_MOVE_MS 10000

/* The job that reads the kernel's redirects into `list`, or deletes those in `list`. */
struct redirect_job
{
    struct job job;
    struct redirect_list list;
    int err;
};

struct redirects
{
    const struct context *context;
    uint64_t last_move_index; /* the log index of the latest move of a routed VIP */
    uint64_t watch_until_ms;
    bool has_warned;
    int logged_error;
    struct redirect_job job;
};

static uint64_t find_last_move_index(const struct table *table)
{
    uint64_t index = 0;

    FOR_VIPS(slot, vip, table) {
        if (vip->settings.bgp) {
            index = MAX(index, vip->moved);
        }
    }
    return index;
}

/* Returns whether the redirect leads to an address that the VIP's owner has not reported as its own. */
static bool is_redirect_stale(const struct table *table, const struct vip *vip,
                              const struct redirect *redirect)
{
    if (vip->owner == SLOT_NONE) {
        return true;
    }
    const struct node *owner = &table->nodes[vip->owner];
    FOR_FIRST(link, owner->links, owner->n_links) {
        FOR_FIRST(prefix, link->prefixes, link->n_prefixes) {
            if (addr_equal(&prefix->addr, &redirect->gateway)) {
                return false;
            }
        }
    }
    return true;
}

static void run_read_job(void *data)
{
    struct redirect_job *job = data;

    job->list.n = 0;
    job->err = redirect_read_all(&job->list);
}

static void run_delete_job(void *data)
{
    struct redirect_job *job = data;

    job->err = redirect_delete_from_kernel(&job->list);
}

static void queue_job(struct redirects *redirects, void (*work)(void *data), void (*done)(void *ud))
{
    struct redirect_job *job = &redirects->job;

    job->job = (struct job){.work = work, .data = job, .done = done, .ud = redirects};
    worker_queue(redirects->context->workers[WORKER_BGP], &job->job);
}

static void on_redirects_deleted(void *ud)
{
    struct redirects *redirects = ud;

    if (redirects->job.err != redirects->logged_error) {
        redirects->logged_error =
            log_error(LOG_NETLINK, "removing the ICMP redirect of a VIP", redirects->job.err);
    }
}

static void on_redirects_read(void *ud)
{
    struct redirects *redirects = ud;
    const struct context *context = redirects->context;
    struct redirect_list *list = &redirects->job.list;
    unsigned n_stale = 0;

    if (redirects->job.err != 0 || context_is_closed(context)) {
        return; /* After an error, the next poll tries again. */
    }
    FOR_FIRST(redirect, list->items, list->n) {
        int slot = table_vip_by_addr(context->table, &redirect->destination);
        if (slot == SLOT_NONE || !context->table->vips[slot].settings.bgp) {
            continue;
        }
        if (!redirects->has_warned && !redirect->may_be_path_mtu) {
            log_write(LOG_BGP_REDIRECT, "vip=%s", context->table->vips[slot].name);
            redirects->has_warned = true;
        }
        if (is_redirect_stale(context->table, &context->table->vips[slot], redirect)) {
            list->items[n_stale] = *redirect;
            n_stale++;
        }
    }
    if (n_stale == 0) {
        return;
    }
    list->n = n_stale;
    queue_job(redirects, run_delete_job, on_redirects_deleted);
}

void redirects_poll(struct redirects *redirects)
{
    uint64_t move_index = find_last_move_index(redirects->context->table);
    uint64_t now_ms = daemon_now_ms();

    if (move_index > redirects->last_move_index) {
        redirects->last_move_index = move_index;
        redirects->watch_until_ms = now_ms + WATCH_AFTER_MOVE_MS;
    }
    if (now_ms < redirects->watch_until_ms && !job_is_pending(&redirects->job.job)) {
        queue_job(redirects, run_read_job, on_redirects_read);
    }
}

struct redirects *redirects_new(const struct context *context)
{
    struct redirects *redirects = daemon_alloc(sizeof *redirects);

    redirects->context = context;
    return redirects;
}

void redirects_free(struct redirects *redirects)
{
    free(redirects);
}
