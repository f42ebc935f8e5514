/* This file names each server that is barred as a stale primary, and the two ways to end its bar. */

#include "api/status/role_findings.h"

#include "api/problems/finding.h"
#include "table/role_bar.h"
#include "table/service/service_text.h"

/* `command` is the one that sends the clients to the server. It is only part of the advice, because a script
 * must not run it unasked. */
static const char *advise_on_bar(const struct api_call *call, const char *server, const char *command)
{
    return api_format(call,
                      "%s ends the bar, but run it only if %s has the right data; otherwise make it a "
                      "replica, and the bar ends a minute later",
                      command, server);
}

/* Returns a VIP that requires the check and allows the node, or NULL. */
static const struct vip *find_vip_of_check(const struct table *table, int check, int node)
{
    FOR_VIPS(slot, vip, table) {
        if (has_bit(table_checks_of(table, vip) & table->required, check) &&
            (vip->settings.nodes == 0 || has_bit(vip->settings.nodes, node))) {
            return vip;
        }
    }
    return NULL;
}

static void add_findings_of_check(const struct api_call *call, int slot)
{
    const struct check *check = &call->table->checks[slot];

    FOR_BITS(node, check->bar.barred) {
        const struct vip *vip = find_vip_of_check(call->table, slot, node);
        const char *name = call->table->nodes[node].name;

        if (vip == NULL) {
            continue;
        }
        const char *command = api_format(call, "vipctl vip move %s --to %s", vip->name, name);
        const struct finding finding = {
            .cause = PROBLEM_ROLE_BARRED,
            .node = name,
            .effect =
                api_format(call, "VIP %s does not move to %s, even if its owner fails", vip->name, name),
            .advice = advise_on_bar(call, name, command),
        };
        api_add_finding(call,
                        api_format(call,
                                   "check %s: node %s is barred, because it began to pass while the owner "
                                   "passed. One of the two has outdated data",
                                   check->spec.name, name),
                        &finding);
    }
}

static void add_findings_of_services(const struct api_call *call)
{
    FOR_FIRST(service, call->table->services, call->table->services_end) {
        FOR_BITS(i, role_bar_get_barred_backends(service)) {
            const char *name = api_format(call, "%s", SERVICE_ENDPOINT_TEXT(&service->backends[i].at));
            const char *command =
                api_format(call, "vipctl service undrain %s %s --force", service->name, name);
            const struct finding finding = {
                .cause = PROBLEM_BACKEND_ROLE_BARRED,
                .effect = "it gets no clients, even if all other backends fail",
                .advice = advise_on_bar(call, name, command),
            };

            api_add_finding(call,
                            api_format(call,
                                       "service %s: backend %s is barred, because it began to pass while "
                                       "another one passed. One of the two has outdated data",
                                       service->name, name),
                            &finding);
        }
    }
}

void api_add_role_bar_findings(const struct api_call *call)
{
    FOR_BITS(slot, call->table->roles) {
        add_findings_of_check(call, slot);
    }
    add_findings_of_services(call);
}
