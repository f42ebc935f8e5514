/* Chooses the routes and rules that a sweep deletes; see sweep.h. */

#include "daemon/vip/sweep.h"

#include <linux/rtnetlink.h>
#include <stdlib.h>

#include "io/net/bypass_route.h"
#include "io/net/link_local.h"
#include "io/net/marked_routes.h"

/* The routes and rules that are to stay. */
struct sweep_request
{
    bool keeps_source_routes;
    size_t n_digests;
    uint64_t digests[] __attribute__((counted_by(n_digests)));
};

static int compare_digests(const void *a, const void *b)
{
    uint64_t first = *(const uint64_t *)a;
    uint64_t second = *(const uint64_t *)b;

    return (first > second) - (first < second);
}

static bool is_bypass(const struct marked_route *found)
{
    return (found->table & BYPASS_TABLE_MASK) == BYPASS_TABLE_BASE;
}

static bool is_no_bypass(void *ud, const struct marked_route *found)
{
    return !is_bypass(found);
}

static bool is_route_or_rule_wanted(void *ud, const struct marked_route *found)
{
    const struct sweep_request *request = ud;

    if (found->table == RT_TABLE_LOCAL || is_bypass(found)) {
        return true; /* Those of an earlier process were deleted at the start. */
    }
    if (request->keeps_source_routes &&
        (found->table == LINK_LOCAL_TABLE || found->rule_priority == LINK_LOCAL_PRIORITY)) {
        return true; /* host.c corrects them. */
    }
    return bsearch(&found->digest, request->digests, request->n_digests, sizeof found->digest,
                   compare_digests) != nullptr;
}

/* Runs on the requester's thread. */
static int execute_sweep_request(void *arg)
{
    struct sweep_request *request = arg;

    qsort(request->digests, request->n_digests, sizeof request->digests[0], compare_digests);
    return marked_routes_sweep(is_route_or_rule_wanted, request);
}

static bool has_ipv6_vip(const struct table *table)
{
    FOR_USED_VIPS(slot, vip, table) {
        if (vip->address.addr.family == 6) {
            return true;
        }
    }
    return false;
}

void sweep_delete_bypasses(void)
{
    (void)log_error(LOG_NETLINK, "routes", marked_routes_sweep(is_no_bypass, nullptr));
}

bool sweep_delete_unlisted(const struct context *context, const uint64_t *digests, size_t n_digests)
{
    size_t size = sizeof(struct sweep_request) + n_digests * sizeof *digests;
    AUTO_FREE struct sweep_request *request = daemon_alloc(size);

    request->keeps_source_routes = !context->config->witness && has_ipv6_vip(context->table);
    request->n_digests = n_digests;
    for (size_t i = 0; i < n_digests; i++) {
        request->digests[i] = digests[i];
    }
    int err = requester_run_request(context->requester, execute_sweep_request, request, size);
    if (!requester_is_overdue_or_busy(err)) {
        (void)log_error(LOG_NETLINK, "routes", err);
    }
    return err != REQUESTER_BUSY;
}

static int execute_full_sweep_request(void *arg)
{
    return marked_routes_sweep(nullptr, nullptr);
}

void sweep_delete_all(const struct context *context)
{
    char unused = 0;

    (void)!requester_run_request(context->requester, execute_full_sweep_request, &unused, sizeof unused);
}
