/* Makes the VIPs of the draft stateless, as far as a cluster allows that (table/vip/stateless.h). */

#include "import/import_private.h"

/* Returns an array that says for each group whether one of its VIPs has a unit. */
static const bool *find_groups_with_units(struct import *import)
{
    const struct draft *draft = &import->draft;
    bool *has_units = arena_alloc(&import->arena, (draft->n_groups + 1) * sizeof *has_units);

    FOR_FIRST(vip, draft->vips, draft->n_vips) {
        if (vip->group != DRAFT_NO_GROUP && vip->n_units > 0) {
            has_units[vip->group] = true;
        }
    }
    return has_units;
}

/* A VIP whose connections cannot be kept has no early failover, and neither has its group (succession.h). */
static void report_slower_failover(struct import *import, const struct draft_vip *vip, struct place at,
                                   const char *reason)
{
    if (vip == NULL || !vip->is_stateless) {
        return;
    }
    if (!name_index_add(&import->arena, &import->seen, "slower", vip->name, 0)) {
        return;
    }
    import_add_note(
        import, IMPORT_NOTE, at, vip->name,
        "with %s, %s more slowly than other stateless VIPs: a pair needs a second or more (see "
        "docs/configure/failover-time.md)",
        reason, vip->group == DRAFT_NO_GROUP ? "this VIP fails over" : "this VIP and its group fail over");
}

static void report_slower_failovers(struct import *import)
{
    const struct draft *draft = &import->draft;

    FOR_FIRST(service, draft->services, draft->n_services) {
        FOR_FIRST(name, service->vips, service->n_vips) {
            report_slower_failover(import, draft_find_vip_by_name(draft, *name), service->at,
                                   IMPORT_PRINT(import, "the service %s", service->name));
        }
    }
    FOR_FIRST(vip, draft->vips, draft->n_vips) {
        if (vip->routes.n > 0 || vip->rules.n > 0) {
            report_slower_failover(import, vip, vip->at,
                                   "routes or rules other than the host's default route");
        }
    }
}

void draft_make_vips_stateless(struct import *import)
{
    const bool *group_has_units = find_groups_with_units(import);

    /* An import creates neither role checks nor attach programs, so only units can be in the way. */
    FOR_FIRST(vip, import->draft.vips, import->draft.n_vips) {
        if (vip->n_units > 0) {
            import_add_note(import, IMPORT_NOTE, vip->at, vip->name,
                            "the VIP stays exclusive, because its units must run on only one node");
        } else if (vip->group != DRAFT_NO_GROUP && group_has_units[vip->group]) {
            import_add_note(import, IMPORT_NOTE, vip->at, vip->name,
                            "the VIP stays exclusive, because another VIP of its group has units");
        } else {
            vip->is_stateless = true;
        }
    }
    report_slower_failovers(import);
}
