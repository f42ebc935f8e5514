/* Warns of health checks whose result depends on where their own VIP is, whose file is hidden, or whose DNS
 * query is probably a mistake. */

#include "api/vip/check_warnings.h"

#include <assert.h>

#include "api/problems/finding.h"
#include "base/buffer.h"
#include "base/hidden_path.h"
#include "table/lookup.h"
#include "table/service/service_text.h"
#include "table/target.h"
#include "table/vip/units.h"
#include "wire/value.h"

#define MESSAGE_SIZE 256
#define DNS_PORT 53

struct circular_check
{
    const struct vip *vip;
    char message[MESSAGE_SIZE];
    const char *advice;
};

/* Returns the VIP whose unit or address the check tests, or NULL. */
static const struct vip *find_tested_vip(const struct table *table, const struct check_spec *spec)
{
    struct target target;

    if (spec->kind == CHECK_UNIT) {
        FOR_FIRST(vip, table->vips, table->vips_end) {
            if (vip_is_there(vip) && units_list_contains(units_get_list(table, vip), spec->target)) {
                return vip;
            }
        }
        return NULL;
    }
    if (target_parse(spec->kind, spec->target, &target) != NULL || target.at.addr.family == 0) {
        return NULL;
    }
    int slot = table_vip_by_addr(table, &target.at.addr);
    return slot != SLOT_NONE && vip_is_there(&table->vips[slot]) ? &table->vips[slot] : NULL;
}

static bool group_has_units(const struct table *table, int group)
{
    FOR_VIPS(slot, vip, table) {
        if (vip->group == group && units_follow_vip(table, vip)) {
            return true;
        }
    }
    return false;
}

/* Returns a VIP that requires the owner check, although neither it nor its group has a unit, or NULL. */
static const struct vip *find_vip_without_unit(const struct table *table, int check)
{
    bool is_group_known[GROUPS_MAX] = {false};

    FOR_VIPS(slot, vip, table) {
        if (!has_bit(table_get_owner_checks(table, vip), check) || units_follow_vip(table, vip)) {
            continue;
        }
        if (has_bit(vip->settings.checks, check)) {
            return vip;
        }
        assert(vip->group != SLOT_NONE);
        if (!is_group_known[vip->group] && !group_has_units(table, vip->group)) {
            return vip;
        }
        is_group_known[vip->group] = true;
    }
    return NULL;
}

static bool describe_if_never_run(const struct table *table, int slot, struct circular_check *ret)
{
    ret->vip = find_vip_without_unit(table, slot);
    if (ret->vip == NULL) {
        return false;
    }
    ret->advice = "give the VIP a --unit, or the check --scope vip";
    text_format(ret->message, sizeof ret->message,
                "VIP %s may not fail over: check %s has scope owner, but the VIP has no unit to test",
                ret->vip->name, table->checks[slot].spec.name);
    return true;
}

/* Returns whether the check in `slot` cannot work for a VIP that requires it. If so, it fills in *ret. */
static bool describe_if_circular(const struct table *table, int slot, struct circular_check *ret)
{
    const struct check_spec *spec = &table->checks[slot].spec;

    if (spec->name[0] == '\0') {
        return false;
    }
    if (spec->scope == CHECK_SCOPE_OWNER) {
        return describe_if_never_run(table, slot, ret);
    }
    ret->vip = find_tested_vip(table, spec);
    if (ret->vip == NULL || !has_bit(table_checks_of(table, ret->vip), slot)) {
        return false;
    }
    const char *subject = "address, so every node tests the owner";
    ret->advice = "test localhost or {address} instead";
    if (spec->kind == CHECK_UNIT) {
        subject = "unit, which runs only on the owner";
    }
    if (units_follow_vip(table, ret->vip)) {
        ret->advice = "give the check --scope owner";
    }
    text_format(ret->message, sizeof ret->message,
                "VIP %s may not fail over: check %s tests the VIP's own %s", ret->vip->name, spec->name,
                subject);
    return true;
}

struct value *api_warn_of_circular_checks(const struct table *table, struct value_arena *arena,
                                          struct value *warnings)
{
    struct circular_check found;

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        if (describe_if_circular(table, slot, &found)) {
            value_say(arena, warnings, "%s; %s", found.message, found.advice);
        }
    }
    return warnings;
}

void api_add_circular_check_findings(const struct api_call *call)
{
    struct circular_check found;

    for (int slot = 0; slot < CHECKS_MAX; slot++) {
        if (describe_if_circular(call->table, slot, &found)) {
            const struct finding finding = {
                .cause = PROBLEM_CHECK_CIRCULAR, .vip = found.vip->name, .advice = found.advice};
            api_add_finding(call, api_format(call, "%s", found.message), &finding);
        }
    }
}

void api_warn_of_hidden_files(const struct table *table, struct value_arena *arena, uint64_t min_index,
                              struct value *warnings)
{
    FOR_ALL(check, table->checks) {
        if (check->spec.name[0] == '\0' || check->spec.kind != CHECK_FILE || check->changed < min_index) {
            continue;
        }
        const char *directory = hidden_path_find(check->spec.target);
        if (directory != NULL) {
            value_say(arena, warnings, "check %s: " HIDDEN_PATH_WARNING, check->spec.name, directory);
        }
    }
}

static bool is_dns_name_an_address(const struct check_spec *spec)
{
    struct addr addr;

    return spec->kind == CHECK_DNS && addr_parse(spec->target, &addr) == 0;
}

/* A name server that takes TCP on port 53 also takes UDP there. On other ports, as with DNS over TLS, it may
 * not. */
static bool may_lack_udp_for_dns_check(const struct service *service)
{
    if (service->check.kind != CHECK_DNS || service->protocol == SERVICE_UDP || service->check.port != 0) {
        return false;
    }
    FOR_FIRST(backend, service->backends, service->n_backends) {
        if (service_get_backend_port(service, backend) != DNS_PORT) {
            return true;
        }
    }
    return false;
}

void api_warn_of_dns_checks(const struct table *table, struct value_arena *arena, uint64_t min_index,
                            struct value *warnings)
{
    FOR_ALL(check, table->checks) {
        const struct check_spec *spec = &check->spec;

        if (spec->name[0] != '\0' && check->changed >= min_index && is_dns_name_an_address(spec)) {
            value_say(arena, warnings,
                      "check %s asks 127.0.0.1 for the name %s; to test the name server at that address, "
                      "write example.com@%s",
                      spec->name, spec->target, spec->target);
        }
    }
    FOR_FIRST(service, table->services, table->services_end) {
        if (service->name[0] == '\0' || service->changed < min_index) {
            continue;
        }
        if (is_dns_name_an_address(&service->check)) {
            value_say(arena, warnings,
                      "service %s: %s is an address, but the check asks each backend for it as a domain name",
                      service->name, service->check.target);
        }
        if (may_lack_udp_for_dns_check(service)) {
            value_say(arena, warnings,
                      "service %s forwards TCP, but its DNS check asks by UDP, so backends that take only "
                      "TCP fail it; give the check a port that takes UDP",
                      service->name);
        }
    }
}
