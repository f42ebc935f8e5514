/*
 * Converts the resources that are no addresses. Services of systemd that run with an address become the
 * `unit` of its VIP. Every other resource gets a note that says what to do with it.
 */

#include "base/unit_message.h"
#include "import/pacemaker/pacemaker.h"

/* The state of converting the services that run together with the addresses of one failover unit. */
struct companions
{
    const struct cib_resource *address; /* the first address, or NULL if the failover unit has none */
    /* the first resource that cannot become a systemd unit, or NULL */
    const struct cib_resource *unconverted;
    const struct cib_resource *previous; /* the last service that became a systemd unit, or NULL */
    const struct cib_resource *promoted; /* the first clone whose promoted instance is in the unit, or NULL */
    size_t list_len;                     /* length of the VIP's unit names, with a separator after each */
};

static bool is_service_primitive(const struct cib *cib, const struct cib_resource *resource)
{
    return xml_has_tag(resource->element, "primitive") &&
           !word_list_contains("IPaddr2 IPaddr IPv6addr IPsrcaddr", cib_get_agent_type(cib, resource));
}

/* Returns the name of the systemd unit that a resource starts, or NULL if it has another kind of agent. */
static const char *get_systemd_unit(struct cib *cib, const struct cib_resource *resource)
{
    const char *type = cib_get_agent_type(cib, resource);

    /* systemd makes a service of each init script, which is what the class "lsb" names. */
    if (!word_list_contains("systemd service lsb", cib_get_agent_class(cib, resource))) {
        return NULL;
    }
    const char *name = IMPORT_PRINT(cib->import, "%s%s", type, unit_name_has_type(type) ? "" : ".service");
    return unit_name_is_valid(name) ? name : NULL;
}

static bool is_run_by_pacemaker(const struct cib *cib, const struct cib_resource *resource)
{
    const char *maintenance = cib_get_meta_attribute(cib, resource, "maintenance");

    return strcasecmp(cib_get_meta_attribute(cib, resource, "target-role"), "Stopped") != 0 &&
           !cib_is_false(cib_get_meta_attribute(cib, resource, "is-managed")) &&
           (maintenance[0] == '\0' || cib_is_false(maintenance));
}

/* Finds the first address and the first unconvertible service of each failover unit. Returns an array that
 * has them at the index of the resource that identifies the failover unit. */
static struct companions *collect_services_by_failover_unit(struct cib *cib)
{
    struct companions *all = arena_alloc(&cib->import->arena, cib->n_resources * sizeof *all);

    for (size_t i = 0; i < cib->n_resources; i++) {
        const struct cib_resource *resource = &cib->resources[i];
        struct companions *companions = &all[disjoint_sets_find(&cib->units, i)];

        if (resource->is_address && companions->address == NULL) {
            companions->address = resource;
        }
        if (resource->is_multiple && companions->promoted == NULL) {
            companions->promoted = resource;
        }
        if (!is_service_primitive(cib, resource) || resource->is_multiple ||
            companions->unconverted != NULL) {
            continue;
        }
        if (get_systemd_unit(cib, resource) == NULL || !is_run_by_pacemaker(cib, resource)) {
            companions->unconverted = resource;
        }
    }
    return all;
}

/* Returns the text of a note that tells the user what to do with a resource that the import does not convert
 * to a systemd unit. */
static const char *
format_advice_for_unconverted_resource(struct cib *cib, const struct cib_resource *resource, bool has_address)
{
    const char *type = cib_get_agent_type(cib, resource);
    const char *class = cib_get_agent_class(cib, resource);

    if (streq(class, "stonith")) {
        return IMPORT_PRINT(cib->import, "%s is not needed for VIPs, and vipd never powers off a host", type);
    }
    if (word_list_contains("Filesystem LVM LVM-activate drbd iSCSILogicalUnit iSCSITarget ZFS", type)) {
        return IMPORT_PRINT(cib->import,
                            "keep %s in Pacemaker. vipd never powers off a host, so after a failure two "
                            "nodes could write to the same disk",
                            type);
    }
    if (word_list_contains("ping pingd", type)) {
        return "to keep the VIP on a node that reaches these hosts, make the VIP require a `ping` check";
    }
    if (streq(type, "ethmonitor")) {
        return "to keep the VIP on a node where this interface is up, add the interface to the VIP's `track`";
    }
    if (resource->is_multiple) {
        return IMPORT_PRINT(cib->import,
                            "%s runs on several nodes, so keep it in Pacemaker. To keep the VIP on a node "
                            "where the service works, make the VIP require a check",
                            type);
    }
    if (!has_address) {
        return IMPORT_PRINT(cib->import, "%s does not run together with an address, so keep it in Pacemaker",
                            type);
    }
    if (!is_run_by_pacemaker(cib, resource)) {
        return IMPORT_PRINT(
            cib->import,
            "%s is currently stopped or unmanaged in Pacemaker, so the VIP does not start it either", type);
    }
    return IMPORT_PRINT(cib->import,
                        "vipd does not run the resource agent %s. If the service has a systemd unit, add "
                        "that unit to the VIP's `unit`",
                        type);
}

static void add_systemd_unit_to_vip(struct cib *cib, const struct cib_resource *service, const char *unit,
                                    struct companions *companions)
{
    struct import *import = cib->import;
    struct draft_vip *vip = &import->draft.vips[companions->address->vip];
    struct place at = cib_get_element_file_and_line(cib, service->element);

    if (companions->list_len + strlen(unit) >= UNITS_SIZE || cib->n_systemd_units == UNITS_MAX) {
        import_add_note(
            import, IMPORT_LOST, at, service->name,
            "%s does not fit: the VIP's `unit` list is too long, or the cluster has too many units", unit);
        return;
    }
    if (!name_index_add(&import->arena, &import->seen, "systemd unit", unit, 0)) {
        import_add_note(import, IMPORT_LOST, at, service->name,
                        "an earlier resource already uses %s, and a unit can follow only one VIP", unit);
        return;
    }
    import_add_note(
        import, IMPORT_WARNING, at, service->name,
        "%s starts when its node holds VIP %s. You must permit the unit on each node. After a "
        "failover, it may still be stopping on the old node. Pacemaker by default restarts a failed service "
        "on "
        "the same node, but vipd moves the VIP unless the unit has `Restart=` (see docs/configure/units.md)",
        unit, vip->name);
    cib_report_failure_policy(cib, service->element);
    const struct cib_resource *previous = companions->previous;
    if (previous != NULL && (service->parent == NAME_INDEX_NONE || service->parent != previous->parent)) {
        import_add_note(import, IMPORT_WARNING, at, service->name,
                        "this unit starts after %s, following the order in the file. Check that this matches "
                        "your order constraints",
                        previous->name);
    }
    APPEND(import, vip->units, vip->n_units, unit);
    companions->previous = service;
    companions->list_len += strlen(unit) + 1;
    cib->n_systemd_units++;
}

static void convert_service(struct cib *cib, const struct cib_resource *service,
                            struct companions *companions)
{
    struct place at = cib_get_element_file_and_line(cib, service->element);
    const char *unit = get_systemd_unit(cib, service);
    bool has_address = companions->address != NULL;

    if (unit == NULL || !has_address || service->is_multiple || !is_run_by_pacemaker(cib, service)) {
        import_add_note(cib->import, IMPORT_LOST, at, service->name, "%s",
                        format_advice_for_unconverted_resource(cib, service, has_address));
        return;
    }
    if (companions->unconverted != NULL) {
        import_add_note(
            cib->import, IMPORT_LOST, at, service->name,
            "%s may depend on %s, which is not converted. If it does not, add the unit to the VIP's `unit`",
            unit, companions->unconverted->name);
        return;
    }
    add_systemd_unit_to_vip(cib, service, unit, companions);
}

/* Warns if a resource that runs with the addresses of a failover unit is not converted. */
static void report_unconverted_colocated_resource(struct cib *cib, const struct companions *companions)
{
    const struct cib_resource *separated =
        companions->unconverted != NULL ? companions->unconverted : companions->promoted;

    if (companions->address == NULL || separated == NULL) {
        return;
    }
    import_add_note(
        cib->import, IMPORT_WARNING, cib_get_element_file_and_line(cib, companions->address->element),
        companions->address->name,
        "Pacemaker runs this address together with %s, which is not converted, so the two can end up "
        "on different nodes. If that resource stays in Pacemaker, make the VIP require a role check that "
        "passes only where it is active (see docs/configure/health.md)",
        separated->name);
}

void cib_convert_services(struct cib *cib)
{
    struct companions *all = collect_services_by_failover_unit(cib);

    for (size_t i = 0; i < cib->n_resources; i++) {
        if (is_service_primitive(cib, &cib->resources[i])) {
            convert_service(cib, &cib->resources[i], &all[disjoint_sets_find(&cib->units, i)]);
        }
        report_unconverted_colocated_resource(cib, &all[i]);
    }
}
