/* The field tables of the structs that are encoded only in snapshots. */

#include "wire/obstacle_fields.h"
#include "wire/snapshot_parts.h"

#include "table/timing.h"
#include "wire/table_fields.h"

/* clang-format off */
static FIELDS(NUMBER, ITEM_UINT(uint64_t, UINT64_MAX));

static FIELDS(FORMER,
    UINT(table, n_former),
    ARRAY(table, former, FORMER_MAX, NUMBER));

static FIELDS(TIMING_CHANGE,
    UINT(timing_change, index),
    BOOL(timing_change, open),
    STRUCT(timing_change, lenient, TIMING_FIELDS),
    BOOL(timing_change, is_for_restart, .since = 6),
    UINT_UPTO(timing_change, ceiling_ms, TIMING_MAX_MS, .since = 7));

static FIELDS(LONG_LEASE,
    UINT_UPTO(long_lease, phase, LONG_LEASE_WITHDRAWN),
    UINT(long_lease, index),
    UINT(long_lease, granted_index),
    UINT_UPTO(long_lease, lease_ms, LONG_LEASE_MAX_MS));

static FIELDS(TAKEOVER,
    UINT(takeover, number),
    UINT(takeover, index),
    UINT(takeover, node),
    BOOL(takeover, is_in_history),
    BOOL(takeover, had_split_brain));

static FIELDS(EPOCH,
    UINT_UPTO(epoch, number, EPOCH_MAX),
    UINT(epoch, index),
    UINT(epoch, awaited),
    INT_FROM(epoch, begun_ms, 0, INT64_MAX, .since = 9));

static FIELDS(KIND_CHANGE,
    UINT(kind_change, index),
    BOOL(kind_change, is_forced),
    BOOL(kind_change, is_known_to_removed_node));

static FIELDS(DELETED_ADDRESS,
    PREFIX(deleted_address, address),
    PART(deleted_address, change, KIND_CHANGE));

static FIELDS(KIND_CHANGES,
    UINT(kind_changes, last_grant),
    UINT(kind_changes, last_revocation),
    UINT(kind_changes, committed),
    UINT(kind_changes, observed),
    INT_FROM(kind_changes, open_since_ms, 0, INT64_MAX),
    TEXT(kind_changes, removed_node),
    LIST(kind_changes, deleted, n_deleted, DELETED_ADDRESSES_MAX, DELETED_ADDRESS));

FIELDS(SNAPSHOT_HEAD,
    TEXT(table, cluster),
    UINT(table, cluster_id),
    UINT(table, applied),
    STRUCT(table, timing, TIMING_FIELDS),
    STRUCT(table, settings, SETTINGS_FIELDS),
    UINT(table, voters),
    UINT(table, voters_index),
    UINT(table, voters_told),
    PART(table, voting, VOTING_FIELDS),
    UINT(table, next_id),
    NODE(table, next_slot),
    ITEM_STRUCT(FORMER),
    UINT(table, changed),
    UINT(table, revision),
    UINT(table, rebalance, .since = 2),
    STRUCT(table, timing_change, TIMING_CHANGE, .since = 2),
    STRUCT(table, tuned, TUNED_FIELDS, .since = 2),
    STRUCT(table, pair, PAIR_TERMS_FIELDS, .since = 6),
    STRUCT(table, takeover, TAKEOVER, .since = 6),
    STRUCT(table, long_lease, LONG_LEASE, .since = 6),
    STRUCT(table, epoch, EPOCH, .since = 7),
    UINT(table, alerts.first_entry, .since = 8),
    UINT(table, alerts.changed, .since = 8),
    LIST(table, alerts.items, alerts.n, ALERTS_MAX, ALERT_FIELDS, .since = 8),
    UINT(table, managed_index, .since = 8),
    INT_FROM(table, revised_ms, 0, INT64_MAX, .since = 8),
    BOOL(table, keeps_unsuitable_gateway, .since = 8),
    STRUCT(table, kinds, KIND_CHANGES, .since = 9));

FIELDS(SNAPSHOT_NODE,
    UINT(node, id),
    TEXT(node, name),
    ENDPOINT(node, at),
    UINT_UPTO(node, role, ROLE_SPARE),
    UINT_UPTO(node, wish, WISH_SPARE),
    BOOL(node, listed),
    BOOL(node, removing),
    BOOL(node, witness),
    BOOL(node, draining),
    BOOL(node, leaving),
    UINT(node, leaving_run),
    UINT_UPTO(node, status, NODE_FENCED),
    UINT(node, gen),
    UINT(node, fence),
    UINT(node, added),
    UINT(node, since),
    INT64(node, since_ms),
    UINT(node, identity),
    UINT_UPTO(node, capacity, CAPACITY_MAX),
    LIST(node, links, n_links, LINK_NAMES_MAX, LINK_ITEM_FIELDS, LINKS_LIMIT_RAISED),
    TEXT(node, version),
    UINT(node, reads_first),
    UINT(node, reads_last),
    LIST(node, tracked, n_tracked, TRACKED_MAX, TRACKED_FIELDS, .since = 2),
    OTHER(node, credential, credential, .since = 2),
    INT64(node, drained_ms, .since = 3),
    TEXT(node, drained_by, .since = 3),
    TEXT(node, drained_by_sudo_user, .since = 8),
    LIST(node, neighbors, n_neighbors, NEIGHBORS_MAX, NEIGHBOR_FIELDS, .since = 3),
    BOOL(node, links_full, .since = 6),
    LIST(node, kernel_errors.items, kernel_errors.n, KERNEL_ERRORS_MAX, KERNEL_ERROR_FIELDS, .since = 6),
    TEXT(node, faults.fence, .since = 6),
    TEXT(node, faults.services, .since = 6),
    LIST(node, faults.blocked.slots, faults.blocked.n, BLOCKED_VIPS_MAX, VIP_SLOT_FIELDS, .since = 7),
    UINT(node, yielded_ms, .since = 8),
    UINT(node, removal_index, .since = 9));

FIELDS(SNAPSHOT_CHECK,
    STRUCT(check, spec, CHECK_FIELDS),
    UINT(check, changed),
    UINT(check, passing),
    UINT(check, failing),
    UINT_UPTO(check, alarm, ALARM_SEVERAL_PASS, .since = 6));

FIELDS(SNAPSHOT_VIP,
    BOOL(vip, deleted),
    BOOL(vip, settings.enabled),
    TEXT(vip, name),
    PREFIX(vip, address),
    TEXT(vip, settings.dev),
    UINT(vip, settings.nodes),
    INT_FROM(vip, group, SLOT_NONE, GROUPS_MAX - 1),
    UINT(vip, settings.checks),
    LIST(vip, settings.prefers, settings.n_prefers, PREFERS_MAX, PREFER_FIELDS),
    LIST(vip, settings.apart, settings.n_apart, APART_MAX, VIP_SLOT_FIELDS),
    NODE_OR_NONE(vip, settings.pinned),
    NODE_OR_NONE(vip, owner),
    NODE_OR_NONE(vip, prev),
    UINT(vip, moved),
    INT64(vip, moved_ms),
    UINT_UPTO(vip, reason, REASONS_N - 1),
    UINT_UPTO(vip, settings.failback, OWN_FAILBACK_MAX),
    BOOL(vip, settings.no_probe),
    BOOL(vip, settings.yield),
    BOOL(vip, settings.no_reset));

FIELDS(SNAPSHOT_VIP_STATE,
    BOOL(vip, fresh),
    ITEM_PART(VIP_OBSTACLES_FIELDS),
    UINT(vip, refused),
    UINT_UPTO(vip, home, NODES_MAX, .since = 2),
    UINT(vip, unreached, .since = 2),
    UINT_UPTO(vip, silence, SILENCE_LAST, .since = 2),
    INT64(vip, held_ms, .since = 3),
    UINT(vip, stale_long_paths, .since = 6),
    UINT(vip, stale_shorter_paths, .since = 6),
    UINT(vip, refused_for[REFUSAL_SET(REFUSAL_UNIT)], .since = 6),
    UINT(vip, refused_for[REFUSAL_SET(REFUSAL_ATTACH)], .since = 7),
    PART(vip, cause, CAUSE_FIELDS, .since = 7),
    UINT(vip, former.nodes, .since = 7),
    LIST(vip, former.prefers, former.n_prefers, PREFERS_MAX, PREFER_FIELDS, .since = 7),
    UINT_UPTO(vip, provider_node, NODES_MAX, .since = 6),
    UINT_UPTO(vip, dry_run_node, NODES_MAX, .since = 6),
    BOOL(vip, has_dry_run_passed, .since = 6),
    UINT_UPTO(vip, first_probe, FIRST_PROBE_MET_HOST, .since = 6),
    INT64(vip, unserved_since_ms, .since = 7),
    UINT_UPTO(vip, fallback_node, NODES_MAX, .since = 7),
    PART(vip, kind_change, KIND_CHANGE, .since = 9),
    INT64(vip, unheld_since_ms, .since = 9));

FIELDS(SNAPSHOT_HISTORY,
    UINT(history, index),
    INT64(history, at_ms),
    UINT_UPTO(history, kind, HISTORY_KINDS_N - 1),
    UINT_UPTO(history, reason, REASONS_N - 1),
    NODE_OR_NONE(history, from),
    NODE_OR_NONE(history, to),
    TEXT(history, subject),
    TEXT(history, who),
    TEXT(history, sudo_user, .since = 8),
    OTHER(history, mac, mac),
    UINT(history, took_ms),
    OTHER(history, set, attribute_set),
    BOOL(history, enabled),
    UINT(history, missed, .since = 3),
    BOOL(history, no_majority, .since = 3),
    PART(history, cause, CAUSE_FIELDS, .since = 7),
    BOOL(history, includes_takeover, .since = 9),
    BOOL(history, lacks_report, .since = 9));

FIELDS(SNAPSHOT_HISTORY_NAMES,
    UINT(history, n_names, .since = 2),
    UINT_UPTO(history, names_len, HISTORY_NAMES_BYTES, .since = 2),
    UINT(history, names_at, .since = 2));

FIELDS(SNAPSHOT_DEDUP,
    UINT(dedup, request),
    UINT_UPTO(dedup, code, OUTCOME_FAILED),
    UINT(dedup, index));

FIELDS(SNAPSHOT_KEPT,
    UINT(kept_document, revision),
    INT64(kept_document, until_ms),
    BYTES(kept_document, text, size));

static FIELDS(TIME, ITEM_INT64);

static FIELDS(STEP,
    NODE(maintenance_step, node),
    UINT(maintenance_step, id),
    TEXT(maintenance_step, name),
    UINT_UPTO(maintenance_step, state, STEP_STATES_N - 1),
    BOOL(maintenance_step, was_drained),
    BOOL(maintenance_step, begun),
    BOOL(maintenance_step, ended),
    ARRAY(maintenance_step, at_ms, STEP_STATES_N, TIME));

FIELDS(SNAPSHOT_MAINTENANCE,
    UINT_UPTO(maintenance, state, MAINTENANCE_STATES_N - 1),
    UINT(maintenance, run),
    UINT(maintenance, changed),
    INT64(maintenance, begun_ms),
    INT64(maintenance, ended_ms),
    TEXT(maintenance, who),
    TEXT(maintenance, sudo_user, .since = 8),
    UINT(maintenance, runner),
    UINT(maintenance, beat),
    BOOL(maintenance, lost),
    BOOL(maintenance, held),
    BOOL(maintenance, restart),
    BOOL(maintenance, force),
    UINT_UPTO(maintenance, settle_ms, MAINTENANCE_TIME_MAX_MS),
    UINT_UPTO(maintenance, drain_ms, MAINTENANCE_TIME_MAX_MS),
    UINT_UPTO(maintenance, return_ms, MAINTENANCE_TIME_MAX_MS),
    BYTES(maintenance, words, words_size),
    NODE_OR_NONE(maintenance, at),
    LIST(maintenance, steps, n_steps, NODES_MAX, STEP),
    UINT(maintenance, before.passing),
    LIST(maintenance, before.links, before.n_links, LINK_NAMES_MAX, LINK_ITEM_FIELDS, LINKS_LIMIT_RAISED),
    UINT(maintenance, node_run),
    INT_FROM(maintenance, status, INT32_MIN, INT32_MAX),
    TEXT(maintenance, why),
    TEXT(maintenance, tail),
    BOOL(maintenance, before.had_faults[0], .since = 6),
    BOOL(maintenance, before.had_faults[1], .since = 6),
    UINT(maintenance, before.unknown, .since = 7),
    BOOL(maintenance, reboot, .since = 7),
    UINT(maintenance, node_boot_id, .since = 7));
/* clang-format on */
