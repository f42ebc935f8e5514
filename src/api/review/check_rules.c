/* Reviews the changes of health checks that can stop a serving VIP. A check whose program or CA file is
 * missing fails on every node. */

#include "api/problems/inventory.h"
#include "api/review/rules.h"
#include "base/near.h"

/* A file in checks-dir that a check needs after the change. */
struct needed_file
{
    const char *name; /* "" if the check needs none */
    bool is_program;
    struct shortage shortage;
    struct objection objection;
};

static const char *get_file_of_check(const struct check_spec *check)
{
    return check->kind == CHECK_EXEC ? check->target : check->ca;
}

static struct needed_file describe_needed_file(const struct review *review, const struct check_spec *check,
                                               bool stops_service)
{
    struct needed_file file = {
        .name = get_file_of_check(check),
        .is_program = check->kind == CHECK_EXEC,
        .objection = {.level = stops_service ? OBJECTION_REFUSES : OBJECTION_WARNS,
                      .cause = ERROR_PROGRAM_NOT_INSTALLED,
                      .hint = "install the file on each node, check its mode, or use --force to do it anyway",
                      .may_end_soon = true}, /* The next report of a node may have the name. */
    };

    if (file.name[0] != '\0') {
        const uint64_t nodes = review_find_allowed_nodes(review->table, &(struct vip_settings){0});
        enum inventory_list list = file.is_program ? INVENTORY_CHECK_PROGRAMS : INVENTORY_CHECK_FILES;

        file.shortage = api_find_shortage(review->call, nodes, list, file.name);
    }
    return file;
}

/* Returns whether the VIP in `slot` serves now, but none of the nodes that it will have has the file. */
static bool would_vip_lack_file(const struct review *review, const struct table *result, int slot,
                                const struct needed_file *file)
{
    const struct vip *before = &review->table->vips[slot];
    const struct vip *after = &result->vips[slot];

    return before->used && after->used && after->settings.enabled &&
           shortage_affects_all(&file->shortage, review_find_allowed_nodes(result, &after->settings)) &&
           review_is_slot_serving(review, slot);
}

static bool object_to_file(struct review *review, const struct needed_file *file, const struct vip *vip)
{
    bool stops_service = file->objection.level == OBJECTION_REFUSES;
    char suggestion[NEAR_HINT_SIZE];

    return review_object(review, &file->objection,
                         "VIP %s %s, because none of its nodes can %s \"%s\" in checks-dir%s", vip->name,
                         stops_service ? "would stop serving" : "cannot pass its checks yet",
                         file->is_program ? "execute" : "read", file->name,
                         near_hint(file->shortage.similar, '"', suggestion));
}

static bool is_vip_subject_to_check(const struct table *table, const struct vip *vip, int check)
{
    return has_bit(table_checks_of(table, vip) | table_get_owner_checks(table, vip), check);
}

/* A failing check stops a VIP only if it then releases the VIP. One VIP stands for all that have the check.
 */
static bool review_file_of_check(struct review *review, const struct table *result, int check)
{
    const struct check_spec *spec = &result->checks[check].spec;
    struct needed_file file = describe_needed_file(review, spec, spec->release && spec->weight == 0);
    bool is_file_new = !streq(file.name, get_file_of_check(&review->table->checks[check].spec));

    if (file.shortage.lacking == 0) {
        return true;
    }
    file.objection.section = "checks";
    file.objection.name = spec->name;
    FOR_VIPS(slot, vip, review->table) {
        bool was_needed = !is_file_new && is_vip_subject_to_check(review->table, vip, check);

        if (!was_needed && result->vips[slot].used &&
            is_vip_subject_to_check(result, &result->vips[slot], check) &&
            would_vip_lack_file(review, result, slot, &file)) {
            return object_to_file(review, &file, vip);
        }
    }
    return true;
}

/* Nobody knows yet whether a new address, port or path is right. */
static bool warn_of_new_target(struct review *review, const struct table *result, int check)
{
    const struct check_spec *before = &review->table->checks[check].spec;
    const struct check_spec *after = &result->checks[check].spec;
    const struct objection objection = {
        .level = OBJECTION_WARNS, .cause = ERROR_UNSAFE, .section = "checks", .name = after->name};

    if (!after->release || after->weight != 0 || !streq(before->name, after->name) ||
        (before->kind == after->kind && streq(before->target, after->target))) {
        return true;
    }
    FOR_VIPS(slot, vip, review->table) {
        if (is_vip_subject_to_check(review->table, vip, check) && review_is_slot_serving(review, slot)) {
            return review_object(review, &objection,
                                 "VIP %s goes down if check %s fails on all its nodes; verify the new target "
                                 "with vipctl check show %s",
                                 vip->name, after->name, after->name);
        }
    }
    return true;
}

/* If the checks of all backends fail, a service uses them all, unless it refuses its clients. */
static bool review_service(struct review *review, const struct table *result, const struct service *service)
{
    const struct service *before = object_find(review->table, OBJECT_SERVICE, service->name);

    if (before == NULL || streq(get_file_of_check(&before->check), get_file_of_check(&service->check))) {
        return true;
    }
    struct needed_file file = describe_needed_file(review, &service->check, service->refuse);
    file.objection.section = "services";
    file.objection.name = service->name;
    FOR_FIRST(slot, service->vips, service->n_vips) {
        if (would_vip_lack_file(review, result, *slot, &file)) {
            return object_to_file(review, &file, &review->table->vips[*slot]);
        }
    }
    return true;
}

bool review_checks(struct review *review)
{
    const struct table *result = review_get_result(review);

    if (result == NULL) {
        return true;
    }
    for (int check = 0; check < CHECKS_MAX; check++) {
        if (result->checks[check].spec.name[0] == '\0') {
            continue;
        }
        if (!review_file_of_check(review, result, check) || !warn_of_new_target(review, result, check)) {
            return false;
        }
    }
    FOR_FIRST(service, result->services, result->services_end) {
        if (service->name[0] != '\0' && !review_service(review, result, service)) {
            return false;
        }
    }
    return true;
}

bool review_may_object_to_check(const struct check_spec *check)
{
    return check->release || get_file_of_check(check)[0] != '\0';
}
