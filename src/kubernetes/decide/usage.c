/* The usage of the pools. See usage.h. */

#include "kubernetes/decide/usage.h"

#include <stdio.h>

#include "kubernetes/support/memory.h"

static const char *const FAMILY_NAMES[FAMILIES_N] = {"ipv4", "ipv6"};

static bool is_used(const struct claim *claim)
{
    return claim->n_holders > 0 || claim->vip != NULL || claim->other_use != NULL || claim->is_foreign;
}

void usage_count(struct planner *planner)
{
    const struct pools *pools = planner->input->pools;
    struct plan *plan = planner->plan;

    plan->pool_usage = MUST_NEW(struct pool_usage, pools->n_items);
    for (size_t i = 0; i < planner->n_claims; i++) {
        const struct claim *claim = planner->claims[i];

        if (claim->pool != NULL && is_used(claim)) {
            plan->pool_usage[claim->pool - pools->items].n_used[family_of(&claim->addr)]++;
        }
    }
}

/* An IPv6 range can have more addresses than an integer holds. */
static double count_addresses(const struct pool *pool, int family)
{
    double total = 0;

    FOR_FIRST(range, pool->ranges, pool->n_ranges) {
        double distance = 0;

        if (family_of(&range->first) != family) {
            continue;
        }
        for (size_t i = 0; i < addr_size(&range->first); i++) {
            distance = 256 * distance + (range->last.bytes[i] - range->first.bytes[i]);
        }
        total += distance + 1;
    }
    return total;
}

static void print_header(FILE *out, const char *metric, const char *help)
{
    fprintf(out, "# HELP %s %s\n# TYPE %s gauge\n", metric, help, metric);
}

static void print_label_value(FILE *out, const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text == '\\' || *text == '"' || *text == '\n') {
            fputc('\\', out);
        }
        fputc(*text == '\n' ? 'n' : *text, out);
    }
}

/* Prints the size of each pool if `usage` is NULL, and else its used addresses. */
static void print_pools(FILE *out, const char *metric, const struct pools *pools,
                        const struct pool_usage *usage)
{
    for (size_t i = 0; i < pools->n_items; i++) {
        for (int family = 0; family < FAMILIES_N; family++) {
            double size = count_addresses(&pools->items[i], family);

            if (size == 0) {
                continue;
            }
            fprintf(out, "%s{pool=\"", metric);
            print_label_value(out, pools->items[i].name);
            fprintf(out, "\",family=\"%s\"} %.15g\n", FAMILY_NAMES[family],
                    usage == NULL ? size : (double)usage[i].n_used[family]);
        }
    }
}

char *usage_format_metrics(const struct pools *pools, const struct plan *plan)
{
    char *text = NULL;
    size_t len = 0;
    FILE *out = must_exist(open_memstream(&text, &len));

    print_header(out, "vipd_pool_addresses", "The number of addresses in the pool.");
    print_pools(out, "vipd_pool_addresses", pools, NULL);
    print_header(out, "vipd_pool_addresses_used",
                 "The pool's addresses that Services, nodes or other VIPs have.");
    print_pools(out, "vipd_pool_addresses_used", pools, plan->pool_usage);
    print_header(out, "vipd_pool_errors", "The number of invalid pools.");
    fprintf(out, "vipd_pool_errors %zu\n", pools->n_errors);
    print_header(out, "vipd_pending_services", "The number of Kubernetes Services that wait for an address.");
    fprintf(out, "vipd_pending_services %zu\n", plan->n_pending_services);
    (void)fclose(out); /* Without memory, the text is NULL. */
    return must_exist(text);
}
