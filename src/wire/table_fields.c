/*
 * Field tables for the structs of the replicated table that commands, snapshots and node reports have in
 * common.
 *
 * The VIP attributes of format version 1 have rows in field tables, here and in snapshot_fields.c.
 * Attributes that later versions added are encoded after those rows, in the order of VIP_ATTRIBUTES.
 */

#include "wire/table_fields.h"

#include <string.h>

#include "base/big_endian.h"
#include "table/attribute/attribute.h"
#include "table/attribute/type.h"
#include "table/vip/vmac.h"
#include "wire/obstacle_fields.h"

#define MAC_NUMBER_MAX 0xffffffffffffull

/* Format 7 has only two values for `min-lease`, and stores them as a bool. */
static void pack_min_lease(struct packer *packer, const void *from)
{
    const uint8_t *min_lease = from;

    if (packer->format < PATIENT_LEASE_FORMAT) {
        pack_bool(packer, *min_lease == MIN_LEASE_TIMING);
        return;
    }
    pack_uint(packer, *min_lease);
}

static void unpack_min_lease(struct unpacker *unpacker, void *ret)
{
    uint8_t *min_lease = ret;

    if (unpacker->format < PATIENT_LEASE_FORMAT) {
        *min_lease = unpack_bool(unpacker) ? MIN_LEASE_TIMING : MIN_LEASE_AUTO;
        return;
    }
    *min_lease = (uint8_t)unpack_uint(unpacker, MIN_LEASE_PATIENT);
}

/* clang-format off */
FIELDS(TIMING_FIELDS,
    UINT(timing, interval_ms),
    UINT(timing, suspect_ms),
    UINT(timing, promise_ms),
    UINT(timing, margin_ms),
    UINT(timing, election_ms));

FIELDS(TUNED_FIELDS,
    UINT(tuned, delay.ms),
    UINT_UPTO(tuned, delay.cause, DELAY_NETWORK),
    NODE(tuned, delay.node),
    UINT(tuned, calm_ms));

FIELDS(SETTINGS_FIELDS,
    UINT(settings, announce_count),
    UINT(settings, announce_interval_ms),
    UINT(settings, announce_refresh_ms),
    UINT(settings, failback_ms),
    UINT(settings, hold_after),
    UINT(settings, hold_window_ms),
    UINT(settings, hold_first_ms),
    UINT(settings, hold_max_ms),
    BOOL(settings, rebalance, .since = 2),
    STRUCT(settings, timing, TIMING_FIELDS, .since = 2),
    UINT(settings, range.fastest_ms, .since = 2),
    UINT(settings, range.slowest_ms, .since = 2),
    UINT(settings, announce_rate, .since = 3),
    UINT(settings, bgp_as, .since = 3),
    UINT(settings, bgp_hold_ms, .since = 3),
    BOOL(settings, bgp_bfd, .since = 3),
    TEXT(settings, arbiter, .since = 6),
    UINT(settings, retired.long_lease_ms, .since = 6, .until = 9),
    TEXT(settings, bgp_communities, .since = 6),
    BOOL(settings, bgp_has_short_path, .since = 7),
    BOOL(settings, bgp_lacks_extensions, .since = 7),
    BOOL(settings, bgp_uses_port_179, .since = 7),
    BOOL(settings, bgp_uses_main_table, .since = 7),
    BOOL(settings, pair_has_one_voter, .since = 7),
    BOOL(settings, retired.lacks_flap_damping, .since = 7, .until = 9),
    BOOL(settings, retired.when_free, .since = 7, .until = 9),
    OTHER(settings, min_lease, min_lease, .since = 7),
    UINT(settings, drain_timeout_ms, .since = 8),
    UINT(settings, unit_failure_expiry_ms, .since = 8),
    UINT(settings, unit_kill_after_ms, .since = 8),
    BOOL(settings, retired.has_basic_alarms, .since = 8, .until = 9),
    BOOL(settings, retired.ignores_last_backends, .since = 8, .until = 9),
    BOOL(settings, retired.drain_keeps_vote, .since = 8, .until = 9),
    BOOL(settings, retired.awaits_third_node, .since = 8, .until = 9),
    BOOL(settings, retired.ignores_refused_clients, .since = 9, .until = 9),
    BOOL(settings, retired.lacks_input_filter, .since = 9, .until = 9));

static FIELDS(SET_WORD, ITEM_UINT(uint64_t, UINT64_MAX));

FIELDS(WATCHED_FIELDS,
    LIST(watched, vips, n_vip_words, VIPS_MAX / 64, SET_WORD),
    LIST(watched, services, n_service_words, (SERVICES_MAX + 63) / 64, SET_WORD),
    LIST(watched, busy, n_busy_words, (SERVICES_MAX + 63) / 64, SET_WORD));

FIELDS(VOTING_FIELDS,
    UINT_UPTO(voting, count, VOTERS_MAX),
    UINT(voting, replace_ms));

FIELDS(PREFER_FIELDS,
    NODE(prefer, node),
    UINT(prefer, weight));

FIELDS(VIP_SLOT_FIELDS, ITEM_UINT(uint16_t, VIPS_MAX - 1));

FIELDS(PREFIX_FIELDS, {.type = FIELD_PREFIX});
/* clang-format on */

static void pack_required_address(struct packer *packer, const void *from)
{
    pack_addr(packer, from);
}

static void unpack_required_address(struct unpacker *unpacker, void *ret)
{
    struct addr *addr = ret;

    *addr = unpack_addr(unpacker);
    if (addr->family == 0) {
        unpacker->failed = true;
    }
}

static void pack_optional_address(struct packer *packer, const void *from)
{
    pack_addr(packer, from);
}

static void unpack_optional_address(struct unpacker *unpacker, void *ret)
{
    *(struct addr *)ret = unpack_addr(unpacker);
}

/* clang-format off */
FIELDS(PAIR_TERMS_FIELDS,
    UINT(pair_terms, number),
    TEXT(pair_terms, arbiter),
    OTHER(pair_terms, gateway, optional_address),
    UINT(pair_terms, promise_ms));

FIELDS(HOP_FIELDS, ITEM_OTHER(required_address, .size = sizeof(struct addr)));

static FIELDS(LINK_FIELDS,
    TEXT(link, name),
    BOOL(link, up),
    BOOL(link, no_ipv6),
    OTHER(link, mac, mac),
    LIST(link, prefixes, n_prefixes, LINK_PREFIXES_MAX, PREFIX_FIELDS),
    LIST(link, hops, n_hops, LINK_HOPS_MAX, HOP_FIELDS, .since = 3),
    BOOL(link, answered, .since = 3),
    INT_FROM(link, alone_ms, 0, INT64_MAX, .since = 3),
    UINT_UPTO(link, bgp, LINK_IPV4 | LINK_IPV6, .since = 3),
    UINT_UPTO(link, out, LINK_IPV4 | LINK_IPV6, .since = 3),
    BOOL(link, is_flapping, .since = 10));

FIELDS(LINK_ITEM_FIELDS, ITEM_STRUCT(LINK_FIELDS));

FIELDS(TRACKED_FIELDS,
    TEXT(tracked_link, name),
    BOOL(tracked_link, up));

FIELDS(DEAD_PORT_FIELDS,
    UINT_UPTO(dead_port, vip, VIPS_MAX - 1),
    UINT(dead_port, moved),
    UINT(dead_port, number),
    BOOL(dead_port, is_udp));

FIELDS(NEIGHBOR_FIELDS,
    ENDPOINT(neighbor, at),
    TEXT(neighbor, dev),
    UINT(neighbor, as),
    BOOL(neighbor, up),
    TEXT(neighbor, why),
    INT64(neighbor, details.since_ms, .since = 6),
    UINT(neighbor, details.router_as, .since = 6),
    UINT(neighbor, details.n_routes, .since = 6),
    OTHER(neighbor, details.source, optional_address, .since = 6),
    UINT_UPTO(neighbor, details.families, LINK_IPV4 | LINK_IPV6, .since = 6),
    UINT_UPTO(neighbor, details.up_families, LINK_IPV4 | LINK_IPV6, .since = 6),
    UINT(neighbor, details.multihop_ttl, .since = 6),
    UINT_UPTO(neighbor, details.bfd, NEIGHBOR_BFD_UP, .since = 6),
    BOOL(neighbor, details.is_gateway, .since = 6),
    BOOL(neighbor, details.is_restarting, .since = 6),
    BOOL(neighbor, details.uses_host_daemon, .since = 6),
    BOOL(neighbor, details.has_password, .since = 6),
    UINT_UPTO(neighbor, details.fault, NEIGHBOR_FAULTS_N - 1, .since = 6),
    UINT_UPTO(neighbor, details.error, NEIGHBOR_ERRORS_N - 1, .since = NEIGHBOR_ERROR_FORMAT));

FIELDS(KERNEL_ERROR_FIELDS,
    OTHER(kernel_error, vip, required_address),
    BOOL(kernel_error, is_about_address),
    TEXT(kernel_error, text));

FIELDS(GROUP_FIELDS,
    TEXT(group, name),
    UINT(group, checks),
    UINT_UPTO(group, failback, OWN_FAILBACK_MAX),
    LIST(group, prefers, n_prefers, PREFERS_MAX, PREFER_FIELDS),
    OTHER(group, hooks, hooks),
    LIST(group, former.prefers, former.n_prefers, PREFERS_MAX, PREFER_FIELDS, .since = 7));

/* Older formats have two scopes, and encode them as a boolean. */
static void pack_check_scope(struct packer *packer, const void *from)
{
    const uint8_t *scope = from;

    if (packer->format < CHECK_SCOPE_OWNER_FORMAT) {
        pack_bool(packer, *scope == CHECK_SCOPE_NODE);
    } else {
        pack_uint(packer, *scope);
    }
}

static void unpack_check_scope(struct unpacker *unpacker, void *ret)
{
    uint8_t *scope = ret;

    if (unpacker->format < CHECK_SCOPE_OWNER_FORMAT) {
        *scope = unpack_bool(unpacker) ? CHECK_SCOPE_NODE : CHECK_SCOPE_VIP;
    } else {
        *scope = (uint8_t)unpack_uint(unpacker, CHECK_SCOPE_OWNER);
    }
}

/* Makes a row of CHECK_FIELDS from a row of CHECK_ROWS (table/check_spec.h). Only the scope uses `pack` and `unpack`. */
#define IS_SCOPE(member) (offsetof(struct check_spec, member) == offsetof(struct check_spec, scope))
#define CHECK_FIELD(from, kind_of_value, member, ...) \
    {.since = (from), .type = IS_SCOPE(member) ? FIELD_OTHER : _Generic((kind_of_value *)0, bool *: FIELD_BOOL, default: FIELD_UINT), \
     .pack = pack_check_scope, .unpack = unpack_check_scope, \
     MEMBER(check_spec, member), .max = _Generic((kind_of_value *)0, uint8_t *: UINT8_MAX, uint16_t *: UINT16_MAX, default: UINT32_MAX)},
#define CHECK_TEXT_FIELD(from, kind_of_value, member, ...) TEXT(check_spec, member, .since = (from)),

const struct field CHECK_FIELDS[] = {
    TEXT(check_spec, name),
    UINT_UPTO(check_spec, kind, NODE_CHECK_KINDS_N - 1),
    TEXT(check_spec, target),
    CHECK_ROWS(CHECK_FIELD, CHECK_TEXT_FIELD, CHECK_FIELD, 0)
    TEXT(check_spec, managed_by, .since = MANAGED_FORMAT),
    {0},
};

FIELDS(CAUSE_FIELDS,
    UINT_UPTO(stored_cause, kind, CONDITION_KINDS_N - 1),
    UINT_UPTO(stored_cause, check, CHECKS_MAX));

FIELDS(CONFLICT_FIELDS,
    VIP(conflict_item, vip),
    UINT(conflict_item, moved),
    PART(conflict_item, obstacles, OBSTACLES_FIELDS),
    UINT_UPTO(conflict_item, dry_run, DRY_RUN_FAILED, .since = 6));

FIELDS(RECEIVER_FIELDS,
    TEXT(receiver, name),
    UINT_UPTO(receiver, way, RECEIVER_METHODS_N - 1),
    TEXT(receiver, target),
    UINT_UPTO(receiver, severity, SEVERITIES_N - 1),
    TEXT(receiver, vips),
    TEXT(receiver, groups),
    TEXT(receiver, nodes),
    UINT(receiver, created),
    UINT(receiver, changed),
    UINT(receiver, told),
    UINT(receiver, end),
    UINT(receiver, sender),
    UINT_UPTO(receiver, unheld, VIPS_MAX),
    INT64(receiver, begun_ms),
    UINT(receiver, sent),
    UINT(receiver, lost),
    INT64(receiver, sent_ms),
    INT64(receiver, lost_ms),
    TEXT(receiver, why));

static FIELDS(MESSAGE_NUMBER,
    ITEM_UINT(uint64_t, UINT64_MAX));

FIELDS(ALERT_FIELDS,
    UINT(alert, key),
    TEXT(alert, name),
    TEXT(alert, cause),
    UINT_UPTO(alert, severity, SEVERITIES_N - 1),
    UINT_UPTO(alert, subject_kind, ALERT_SUBJECTS_N - 1),
    TEXT(alert, subject),
    TEXT(alert, node),
    TEXT(alert, backend),
    TEXT(alert, summary),
    UINT(alert, observer_id),
    INT_FROM(alert, since_ms, 0, INT64_MAX),
    INT_FROM(alert, ended_ms, 0, INT64_MAX),
    UINT(alert, receivers),
    UINT(alert, resolving),
    UINT(alert, missed, .since = MISSED_ALERTS_FORMAT),
    UINT(alert, resending, .since = MISSED_ALERTS_FORMAT),
    ARRAY(alert, announced, RECEIVERS_MAX, MESSAGE_NUMBER));
/* clang-format on */

void pack_mac(struct packer *packer, const void *from)
{
    pack_uint(packer, big_endian_get(from, MAC_SIZE));
}

void unpack_mac(struct unpacker *unpacker, void *ret)
{
    big_endian_put(ret, unpack_uint(unpacker, MAC_NUMBER_MAX), MAC_SIZE);
}

void pack_credential(struct packer *packer, const void *from)
{
    pack_bytes(packer, from, *(const uint8_t *)from == 0 ? 0 : CREDENTIAL_SIZE);
}

void unpack_credential(struct unpacker *unpacker, void *ret)
{
    uint32_t len;
    const uint8_t *bytes = unpack_bytes(unpacker, CREDENTIAL_SIZE, &len);

    memset(ret, 0, CREDENTIAL_SIZE);
    if (unpacker->failed || len == 0) {
        return;
    }
    if (len != CREDENTIAL_SIZE) {
        unpacker->failed = true;
        return;
    }
    /* A compressed elliptic curve point begins with the byte 2 or 3 (SEC 1, 2.3.3). */
    if (bytes[0] != 2 && bytes[0] != 3) {
        unpacker->failed = true;
        return;
    }
    memcpy(ret, bytes, CREDENTIAL_SIZE);
}

/* clang-format off */
/*
 * A user hook is encoded as HOOK_VALUES values: the point at which it runs (such as before-take), and then
 * these fields.
 */
static FIELDS(HOOK_FIELDS,
    TEXT(hook, program),
    UINT(hook, timeout_ms));
#define HOOK_VALUES 3
/* clang-format on */

void pack_hooks(struct packer *packer, const void *from)
{
    const struct hook *hooks = from;
    size_t n = 0;

    for (int i = 0; i < HOOK_POINTS_N; i++) {
        if (hooks[i].program[0] != '\0') {
            n++;
        }
    }
    pack_array(packer, n * HOOK_VALUES);
    for (unsigned i = 0; i < HOOK_POINTS_N; i++) {
        if (hooks[i].program[0] != '\0') {
            pack_uint(packer, i);
            pack_fields(packer, HOOK_FIELDS, &hooks[i]);
        }
    }
}

void unpack_hooks(struct unpacker *unpacker, void *ret)
{
    uint32_t values = unpack_array(unpacker, 0, HOOK_POINTS_N * HOOK_VALUES);
    struct hook *hooks = ret;

    if (values % HOOK_VALUES != 0) {
        unpacker->failed = true;
    }
    memset(hooks, 0, HOOK_POINTS_N * sizeof *hooks);
    for (uint32_t i = 0; i < values / HOOK_VALUES && !unpacker->failed; i++) {
        uint64_t point = unpack_uint(unpacker, HOOK_POINTS_N - 1);
        struct hook *hook = &hooks[point];

        if (hook->program[0] != '\0') {
            unpacker->failed = true;
        }
        unpack_fields(unpacker, HOOK_FIELDS, hook);
        if (hook->program[0] == '\0') {
            unpacker->failed = true;
        }
    }
}

void pack_attribute_set(struct packer *packer, const void *from)
{
    pack_uint(packer, *(const uint32_t *)from);
}

void unpack_attribute_set(struct unpacker *unpacker, void *ret)
{
    uint32_t set = (uint32_t)unpack_uint(unpacker, UINT32_MAX);

    if ((set & ~attribute_get_bits_in_format(unpacker->format)) != 0) {
        unpacker->failed = true;
    }
    *(uint32_t *)ret = set;
}

/* Returns whether the VIP attribute was added after format version 1, and exists in version `format`. */
static bool is_attribute_added_after_format_1(const struct attribute *attribute, uint32_t format)
{
    return attribute->since > 1 && attribute->since <= format;
}

uint32_t count_later_attributes(uint32_t format)
{
    uint32_t n = 0;

    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        if (is_attribute_added_after_format_1(attribute, format)) {
            n++;
        }
    }
    return n;
}

/* Returns whether the attribute is stored as a bool. The boolean types come first in enum attribute_type. */
static bool is_boolean_attribute(const struct attribute *attribute)
{
    return attribute->type == &ATTRIBUTE_BOOL || attribute->type == &ATTRIBUTE_NEGATED_BOOL ||
           (attribute->type == &ATTRIBUTE_WORD && attribute->words[2] == NULL);
}

void pack_later_attributes(struct packer *packer, const struct vip_settings *settings,
                           const struct vip_texts *texts)
{
    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        const void *container = attribute_is_vip_string(attribute) ? (const void *)texts : settings;

        if (!is_attribute_added_after_format_1(attribute, packer->format)) {
            continue;
        }
        if (attribute_get_string(attribute, container) != NULL) {
            pack_text(packer, attribute_get_string(attribute, container));
        } else if (is_boolean_attribute(attribute)) {
            pack_bool(packer, attribute_get_number(attribute, container) != 0);
        } else {
            pack_uint(packer, attribute_get_number(attribute, container));
        }
    }
}

void unpack_later_attributes(struct unpacker *unpacker, struct vip_settings *ret, struct vip_texts *ret_texts)
{
    FOR_FIRST(attribute, VIP_ATTRIBUTES, VIP_ATTRIBUTES_N) {
        void *container = attribute_is_vip_string(attribute) ? (void *)ret_texts : ret;

        if (!is_attribute_added_after_format_1(attribute, unpacker->format)) {
            continue;
        }
        if (attribute_get_string(attribute, container) != NULL) {
            unpack_text(unpacker, (char *)container + attribute->offset, attribute->size);
        } else if (is_boolean_attribute(attribute)) {
            attribute_set_number(attribute, container, unpack_bool(unpacker));
        } else {
            attribute_set_number(attribute, container, unpack_uint(unpacker, attribute->max));
        }
    }
}

/* clang-format off */
static FIELDS(SPEC_FIELDS,
    TEXT(vip_spec, name),
    PREFIX(vip_spec, address),
    TEXT(vip_spec, settings.dev),
    UINT(vip_spec, settings.nodes),
    UINT(vip_spec, settings.checks),
    TEXT(vip_spec, group),
    BOOL(vip_spec, settings.enabled),
    NODE_OR_NONE(vip_spec, settings.pinned),
    BOOL(vip_spec, settings.no_probe),
    BOOL(vip_spec, settings.yield),
    BOOL(vip_spec, settings.no_reset),
    OTHER(vip_spec, hooks, hooks),
    UINT_UPTO(vip_spec, settings.failback, OWN_FAILBACK_MAX),
    LIST(vip_spec, settings.prefers, settings.n_prefers, PREFERS_MAX, PREFER_FIELDS),
    LIST(vip_spec, settings.apart, settings.n_apart, APART_MAX, VIP_SLOT_FIELDS));
/* clang-format on */

void pack_vip_spec(struct packer *packer, const void *from)
{
    const struct vip_spec *spec = from;

    pack_array(packer,
               fields_count_values(SPEC_FIELDS, packer->format) + count_later_attributes(packer->format));
    pack_fields(packer, SPEC_FIELDS, spec);
    pack_later_attributes(packer, &spec->settings, &spec->texts);
}

void unpack_vip_spec(struct unpacker *unpacker, void *ret)
{
    uint32_t values =
        fields_count_values(SPEC_FIELDS, unpacker->format) + count_later_attributes(unpacker->format);
    struct vip_spec *spec = ret;

    (void)unpack_array(unpacker, values, values); /* Any other length puts the unpacker in its error state. */
    unpack_fields(unpacker, SPEC_FIELDS, spec);
    unpack_later_attributes(unpacker, &spec->settings, &spec->texts);
}
