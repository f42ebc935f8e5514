/* Composes the error messages and warnings about VIPs that are moved between nodes through a hosting
 * provider's API. */

#include "api/vip/provider.h"

#include <string.h>

#include "api/problems/finding.h"
#include "base/buffer.h"
#include "table/vip/provider.h"
#include "wire/value.h"

#define MESSAGE_SIZE 352
#define HETZNER_PROGRAM "hcloud"
#define FLOATING_NETWORK_BITS 64
#define COMPARED_NETWORKS_MAX 256 /* limits the time that the search for VIPs in one /64 takes */

const char *api_describe_failed_provider_move(const struct table *table, const struct vip *vip, char *ret,
                                              size_t size)
{
    struct buffer out = buffer_from_array(ret, size);
    const char *owner = table->nodes[vip->owner].name;
    const char *separator = "";

    buffer_print(&out, "VIP %s stays on %s, because program %s failed on ", vip->name, owner,
                 vip->settings.attach);
    FOR_BITS(node, provider_get_failed_nodes(vip)) {
        buffer_print(&out, "%s%s", separator, table->nodes[node].name);
        separator = ", ";
    }
    if (vip->obstacles.provider == PROVIDER_UNCONFIRMED) {
        buffer_print(&out, "; it fails on %s as well; the move is retried once the program works there",
                     owner);
    }
    return ret;
}

void api_add_provider_findings(const struct api_call *call)
{
    const struct vip *first = NULL;
    unsigned n_vips = 0;
    char message[MESSAGE_SIZE];

    FOR_VIPS(slot, vip, call->table) {
        if (!provider_has_move_failed(vip)) {
            continue;
        }
        if (vip->obstacles.provider == PROVIDER_UNCONFIRMED || call->table->nodes[vip->owner].draining) {
            first = first != NULL ? first : vip;
            n_vips++;
        }
    }
    if (first == NULL) {
        return;
    }
    struct finding finding = {
        .cause = PROBLEM_PROVIDER_FAILED,
        .vip = first->name,
        .advice = api_format(call,
                             "vipctl doctor on %s shows the program's error; vipctl vip move %s --to NODE "
                             "retries the move",
                             call->table->nodes[__builtin_ctzll(provider_get_failed_nodes(first))].name,
                             first->name),
    };
    if (n_vips > 1) {
        finding.effect = api_format(call, "%u VIPs are affected", n_vips);
    }
    api_describe_failed_provider_move(call->table, first, message, sizeof message);
    api_add_finding(call, api_format(call, "%s", message), &finding);
}

static bool is_vip_in_rows(const struct value *vip_rows, const struct vip *vip)
{
    FOR_ITEMS(row, vip_rows) {
        if (streq(value_get_string(row, "name", ""), vip->name)) {
            return true;
        }
    }
    return vip_rows == NULL;
}

/* Returns the element of `vips` that is in the same IPv6 /64 as `vip`, or NULL. Hetzner routes such a network
 * to one server as a whole. */
static const struct vip *find_vip_in_same_network(const struct vip *const *vips, unsigned n_vips,
                                                  const struct vip *vip)
{
    const struct prefix network = {.addr = vip->address.addr, .len = FLOATING_NETWORK_BITS};

    for (unsigned i = 0; i < n_vips; i++) {
        if (prefix_contains(&network, &vips[i]->address.addr)) {
            return vips[i];
        }
    }
    return NULL;
}

void api_warn_of_shared_floating_network(const struct table *table, struct value_arena *arena,
                                         const struct value *vip_rows, struct value *warnings)
{
    const struct vip *first_vips[COMPARED_NETWORKS_MAX]; /* the first VIP of each network */
    unsigned n_networks = 0;

    FOR_VIPS(slot, vip, table) {
        if (vip->address.addr.family != 6 || !vip->settings.enabled ||
            !streq(vip->settings.attach, HETZNER_PROGRAM)) {
            continue;
        }
        const struct vip *other = find_vip_in_same_network(first_vips, n_networks, vip);
        if (other == NULL) {
            if (n_networks == COMPARED_NETWORKS_MAX) {
                return;
            }
            first_vips[n_networks] = vip;
            n_networks++;
            continue;
        }
        bool moves_together = vip->group != SLOT_NONE && vip->group == other->group;
        if (!moves_together && (is_vip_in_rows(vip_rows, vip) || is_vip_in_rows(vip_rows, other))) {
            value_say(arena, warnings,
                      "VIPs %s and %s are in one /64, which Hetzner routes to one server: put them in one "
                      "group (--group), or one of them may be unreachable",
                      other->name, vip->name);
            return;
        }
    }
}
