/* Makes this host forget ICMP redirects for routed VIPs after a move; see redirects.h. */

#include "daemon/vip/redirects.h"

#include "io/net/redirect.h"

/* The router redirects to the previous owner again until it has the new route, so one removal is not enough.
 */
#define WATCH_AFTER_MOVE_MS 10000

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

static void forget_stale_redirects(struct redirects *redirects, const struct context *context)
{
    struct redirect_list list = {.n = 0};
    unsigned n_stale = 0;

    if (requester_run_request(context->requester, redirect_read_all, &list, sizeof list) != 0) {
        return; /* The next poll tries again. */
    }
    FOR_FIRST(redirect, list.items, list.n) {
        int slot = table_vip_by_addr(context->table, &redirect->destination);
        if (slot == SLOT_NONE || !context->table->vips[slot].settings.bgp) {
            continue;
        }
        if (!redirects->has_warned && !redirect->may_be_path_mtu) {
            log_write(LOG_BGP_REDIRECT, "vip=%s", context->table->vips[slot].name);
            redirects->has_warned = true;
        }
        if (is_redirect_stale(context->table, &context->table->vips[slot], redirect)) {
            list.items[n_stale] = *redirect;
            n_stale++;
        }
    }
    if (n_stale == 0) {
        return;
    }
    list.n = n_stale;
    int err = requester_run_request(context->requester, redirect_delete_from_kernel, &list, sizeof list);
    if (!requester_is_overdue_or_busy(err) && err != redirects->logged_error) {
        redirects->logged_error = log_error(LOG_NETLINK, "removing the ICMP redirect of a VIP", err);
    }
}

void redirects_poll(struct redirects *redirects, const struct context *context)
{
    uint64_t move_index = find_last_move_index(context->table);
    uint64_t now_ms = daemon_now_ms();

    if (move_index > redirects->last_move_index) {
        redirects->last_move_index = move_index;
        redirects->watch_until_ms = now_ms + WATCH_AFTER_MOVE_MS;
    }
    if (now_ms < redirects->watch_until_ms) {
        forget_stale_redirects(redirects, context);
    }
}
