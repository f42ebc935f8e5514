/* The table of the kinds of objects, and the lookups that follow from it. */

#include "table/object.h"

#include <assert.h>
#include <string.h>

#include "table/apply/apply.h"
#include "table/attribute/attribute.h"
#include "table/service/service_text.h"
#include "table/vip/vip_texts.h"

static void init_check(union object_spec *ret)
{
    ret->check = check_spec_default();
}

static bool are_checks_equal(const void *spec, const void *other)
{
    return check_spec_equal(spec, other);
}

static void init_service(union object_spec *ret)
{
    service_init_defaults(&ret->service);
}

static bool are_services_equal(const void *spec, const void *other)
{
    return service_equal(spec, other);
}

static void init_receiver(union object_spec *ret)
{
    receiver_init_defaults(&ret->receiver);
}

static bool are_receivers_equal(const void *spec, const void *other)
{
    return receiver_equal(spec, other);
}

static const struct object_type TYPES[] = {
    /* clang-format off */
    [OBJECT_CHECK] = {
        .name = "check",
        .command = "check",
        .section = "checks",
        .first_name_offset = offsetof(struct table, checks),
        .object_size = sizeof(struct check),
        .n_slots = CHECKS_MAX,
        .rows = CHECK_ATTRIBUTES,
        .n_rows = &CHECK_ATTRIBUTES_N,
        .spec_size = sizeof(struct check_spec),
        .changed_offset = offsetof(struct check, changed),
        .manager_offset = offsetof(struct check_spec, managed_by),
        .init = init_check,
        .is_equal = are_checks_equal,
        .validate = apply_validate_check,
        .find_user = apply_find_user_of_check,
        .store = apply_store_check,
        .remove = apply_remove_check,
    },
    [OBJECT_SERVICE] = {
        .name = "service",
        .command = "service",
        .section = "services",
        .since = 2,
        .first_name_offset = offsetof(struct table, services),
        .object_size = sizeof(struct service),
        .n_slots = SERVICES_MAX,
        .end_offset = offsetof(struct table, services_end),
        .rows = SERVICE_ATTRIBUTES,
        .n_rows = &(const int){SERVICE_ATTRIBUTES_N},
        .spec_size = sizeof(struct service),
        .can_be_renamed = true,
        .changed_offset = offsetof(struct service, changed),
        .manager_offset = offsetof(struct service, managed_by),
        .init = init_service,
        .is_equal = are_services_equal,
        .validate = apply_validate_service,
        .validate_pair = apply_validate_service_pair,
        .validate_against_document = apply_validate_service_keeps_vips,
        .store = apply_store_service,
        .remove = apply_remove_service,
    },
    [OBJECT_NOTIFICATION] = {
        .name = "notification",
        .command = "notify",
        .section = "notifications",
        .since = 2,
        .first_name_offset = offsetof(struct table, receivers),
        .object_size = sizeof(struct receiver),
        .n_slots = RECEIVERS_MAX,
        .rows = RECEIVER_ATTRIBUTES,
        .n_rows = &(const int){RECEIVER_KEYS_N},
        .spec_size = sizeof(struct receiver),
        .can_be_renamed = true,
        .changed_offset = offsetof(struct receiver, changed),
        .init = init_receiver,
        .is_equal = are_receivers_equal,
        .validate = apply_validate_receiver,
        .store = apply_store_receiver,
        .remove = apply_remove_receiver,
    },
    [OBJECT_VIP] = {
        .name = "VIP",
        .command = "vip",
        .section = "vips",
        .first_name_offset = offsetof(struct table, vips),
        .object_size = sizeof(struct vip),
        .n_slots = VIPS_MAX,
        .end_offset = offsetof(struct table, vips_end),
        .rows = VIP_ATTRIBUTES,
        .n_rows = &VIP_ATTRIBUTES_N,
    },
    [OBJECT_NODE] = {
        .name = "node",
        .command = "node",
        .section = "nodes",
        .first_name_offset = offsetof(struct table, nodes) + offsetof(struct node, name),
        .object_size = sizeof(struct node),
        .n_slots = NODES_MAX,
    },
    [OBJECT_GROUP] = {
        .name = "group",
        .command = "group",
        .section = "groups",
        .first_name_offset = offsetof(struct table, groups),
        .object_size = sizeof(struct group),
        .n_slots = GROUPS_MAX,
        .rows = GROUP_ATTRIBUTES,
        .n_rows = &GROUP_ATTRIBUTES_N,
    },
    /* clang-format on */
};
static_assert(countof(TYPES) == OBJECT_KINDS_N, "each kind of object has a row");

const struct object_type *object_get_type(enum object_kind kind)
{
    return &TYPES[kind];
}

int object_get_slots_end(const struct table *table, enum object_kind kind)
{
    int end = TYPES[kind].n_slots;

    if (TYPES[kind].end_offset != 0) {
        memcpy(&end, (const char *)table + TYPES[kind].end_offset, sizeof end);
    }
    return end;
}

const char *object_get_name(const struct table *table, enum object_kind kind, int slot)
{
    return (const char *)table + TYPES[kind].first_name_offset + (size_t)slot * TYPES[kind].object_size;
}

void *object_claim_slot(struct table *table, enum object_kind kind, int slot)
{
    int end = slot + 1;

    assert(slot >= 0 && slot < TYPES[kind].n_slots);
    if (end > object_get_slots_end(table, kind)) {
        memcpy((char *)table + TYPES[kind].end_offset, &end, sizeof end);
    }
    return (char *)table + TYPES[kind].first_name_offset + (size_t)slot * TYPES[kind].object_size;
}

bool object_exists(const struct table *table, enum object_kind kind, int slot)
{
    if (slot >= object_get_slots_end(table, kind)) {
        return false;
    }
    if (kind == OBJECT_VIP) {
        return vip_is_there(&table->vips[slot]);
    }
    if (kind == OBJECT_NODE) {
        return table->nodes[slot].used;
    }
    return object_get_name(table, kind, slot)[0] != '\0';
}

const char *object_get_manager_of_spec(enum object_kind kind, const void *spec)
{
    return TYPES[kind].manager_offset != 0 ? (const char *)spec + TYPES[kind].manager_offset : "";
}

const char *object_get_manager(const struct table *table, enum object_kind kind, int slot)
{
    if (kind == OBJECT_VIP) {
        return table_get_vip_string(table, &table->vips[slot], VIP_SET_MANAGED_BY);
    }
    return object_get_manager_of_spec(kind, object_get_name(table, kind, slot));
}

bool object_is_managed(const struct table *table, enum object_kind kind, int slot)
{
    return slot != SLOT_NONE && object_exists(table, kind, slot) &&
           object_get_manager(table, kind, slot)[0] != '\0';
}

bool object_is_configuration(const struct table *table, enum object_kind kind, int slot)
{
    return kind != OBJECT_NODE && object_exists(table, kind, slot) &&
           object_get_manager(table, kind, slot)[0] == '\0';
}

int object_find_slot(const struct table *table, enum object_kind kind, const char *name)
{
    int end = object_get_slots_end(table, kind);

    for (int slot = 0; slot < end; slot++) {
        if (streq(object_get_name(table, kind, slot), name) && object_exists(table, kind, slot)) {
            return slot;
        }
    }
    return SLOT_NONE;
}

const void *object_find(const struct table *table, enum object_kind kind, const char *name)
{
    int slot = object_find_slot(table, kind, name);

    return slot != SLOT_NONE ? object_get_name(table, kind, slot) : NULL;
}

uint64_t object_get_changed_index(const struct table *table, enum object_kind kind, int slot)
{
    uint64_t index;

    assert(kind < OBJECT_PLAIN_KINDS_N);
    memcpy(&index, object_get_name(table, kind, slot) + TYPES[kind].changed_offset, sizeof index);
    return index;
}
