/*
 * The records are stored in chunks of CHUNK_SLOTS consecutive VIP slots, so that a move rewrites little. Each
 * chunk is one value of the store: a MessagePack array with a map for each record.
 */

#include "daemon/programs/owed_releases.h"

#include "base/buffer.h"
#include "wire/value.h"

#define CHUNK_SLOTS 64 /* one word of a bit set */
#define CHUNKS_N (VIPS_MAX / CHUNK_SLOTS)
#define KEY_FORMAT "owed-releases-%d"
#define ARENA_BYTES (1 << 20)

/* What the after-release hook of one VIP needs. It is zero-padded, so that records can be compared. */
struct release_record
{
    uint64_t moved;
    struct hook hook;
    struct prefix address;
    char name[NAME_SIZE];
    char group[NAME_SIZE];
    char dev[DEV_SIZE];
};

struct owed_releases
{
    const struct context *context;
    struct hooks *hooks;
    bool is_loaded;
    bool has_inherited;     /* `inherited` may have a bit set. */
    bool has_lingering;     /* Some record must be deleted once its VIP is released and its hooks have run. */
    uint64_t table_changed; /* table->changed at the last update of the records */

    /* These are bit sets of VIP slots. */
    uint64_t recorded[CHUNKS_N];
    uint64_t
        inherited[CHUNKS_N]; /* An earlier process wrote the record, and nothing has been done about it. */
    uint64_t unsaved[CHUNKS_N];
    struct release_record records[VIPS_MAX];
};

struct owed_releases *owed_releases_new(const struct context *context, struct hooks *hooks)
{
    struct owed_releases *owed = daemon_alloc(sizeof *owed);

    owed->context = context;
    owed->hooks = hooks;
    return owed;
}

void owed_releases_free(struct owed_releases *owed)
{
    free(owed);
}

/* --------------------------------------------------- Saving and loading the records in the data directory */

static struct value *encode_record(struct value_arena *arena, int slot, const struct release_record *record)
{
    const struct addr *addr = &record->address.addr;
    struct value *map = value_row(
        arena, "slot %u, length %u, name %s, group %s, dev %s, program %s, timeout_ms %u, moved %ju",
        (unsigned)slot, record->address.len, record->name, record->group, record->dev, record->hook.program,
        record->hook.timeout_ms, record->moved);

    value_put_string(arena, map, "address", ADDR_TEXT(addr));
    value_put_uint(arena, map, "zone", addr_zone(addr));
    return map;
}

static int save_chunk(struct owed_releases *owed, struct store *store, int chunk)
{
    AUTO_ARENA(arena, ARENA_BYTES);
    AUTO_FREE void *bytes = NULL;
    size_t len = 0;
    struct value *array = value_array(&arena);

    FOR_BITS(bit, owed->recorded[chunk]) {
        int slot = chunk * CHUNK_SLOTS + bit;
        value_push(&arena, array, encode_record(&arena, slot, &owed->records[slot]));
    }
    if (value_failed(&arena)) {
        return -ENOMEM;
    }
    int err = value_encode(array, 0, STORE_VALUE_MAX, &bytes, &len);
    if (err < 0) {
        return err;
    }
    return store_set(store, FORMAT_TEMP(KEY_FORMAT, chunk), bytes, len);
}

static void save_changed_chunks(struct owed_releases *owed, struct store *store)
{
    for (int chunk = 0; chunk < CHUNKS_N; chunk++) {
        if (owed->unsaved[chunk] != 0) {
            owed->unsaved[chunk] = 0;
            (void)log_error(LOG_STORE, "saving the pending after-release hooks",
                            save_chunk(owed, store, chunk));
        }
    }
}

static void load_record(struct owed_releases *owed, const struct value *map)
{
    uint64_t slot = value_get_uint(map, "slot", VIPS_MAX);
    struct addr addr;

    if (slot >= VIPS_MAX) {
        return;
    }
    if (addr_parse(value_get_string(map, "address", ""), &addr) != 0) {
        return;
    }
    struct release_record *record = &owed->records[slot];
    record->address.addr = addr_with_zone(&addr, (uint32_t)value_get_uint(map, "zone", 0));
    record->address.len = (uint8_t)value_get_uint(map, "length", 0);
    record->moved = value_get_uint(map, "moved", 0);
    record->hook.timeout_ms = (uint32_t)value_get_uint(map, "timeout_ms", 0);
    TEXT_COPY(record->hook.program, value_get_string(map, "program", ""));
    TEXT_COPY(record->name, value_get_string(map, "name", ""));
    TEXT_COPY(record->group, value_get_string(map, "group", ""));
    TEXT_COPY(record->dev, value_get_string(map, "dev", ""));
    bitset_assign(owed->recorded, (int)slot, true);
    bitset_assign(owed->inherited, (int)slot, true);
    owed->has_inherited = true;
}

/* Loads one chunk of records from the store. `bytes` is a scratch buffer of STORE_VALUE_MAX bytes. */
static int load_chunk(struct owed_releases *owed, struct store *store, int chunk, void *bytes)
{
    AUTO_ARENA(arena, ARENA_BYTES);
    const struct value *array = NULL;
    char key[STORE_KEY_MAX];
    size_t len = 0;

    TEXT_PRINT(key, KEY_FORMAT, chunk);
    int err = store_get(store, key, bytes, STORE_VALUE_MAX, &len);
    if (err != 0) {
        return err == STORE_ABSENT ? 0 : err;
    }
    err = value_decode(&arena, bytes, len, &array);
    if (err < 0) {
        return err;
    }
    FOR_ITEMS(map, array) {
        load_record(owed, map);
    }
    return 0;
}

static int load_records(struct owed_releases *owed, struct store *store)
{
    AUTO_FREE void *bytes = malloc(STORE_VALUE_MAX);

    if (bytes == NULL) {
        return -ENOMEM;
    }
    for (int chunk = 0; chunk < CHUNKS_N; chunk++) {
        /* An error is only logged, because the other chunks are still of use. */
        (void)log_error(LOG_STORE, "loading the pending after-release hooks",
                        load_chunk(owed, store, chunk, bytes));
    }
    return 0;
}

/* ---------------------------------------------------------------- Records of an earlier process */

static void queue_inherited_after_release_hook(struct owed_releases *owed, int slot)
{
    const struct release_record *record = &owed->records[slot];
    struct hook_event event = {.point = HOOK_AFTER_RELEASE,
                               .cause = HOOK_AGAIN,
                               .moved = record->moved,
                               .vip = (uint16_t)slot,
                               .address = record->address};

    TEXT_COPY(event.name, record->name);
    TEXT_COPY(event.group, record->group);
    TEXT_COPY(event.dev, record->dev);
    TEXT_COPY(event.from, owed->context->name);
    hooks_queue_event(owed->hooks, &event, &record->hook);
}

/* Queues the after-release hook of a record that an earlier process wrote, unless this process has adopted
 * the VIP. Returns false if that cannot be decided yet, because the VIP's address is still on the host. */
static bool resolve_inherited_record(struct owed_releases *owed, int slot)
{
    const struct context *context = owed->context;
    const struct addr *addr = &owed->records[slot].address.addr;

    if (core_took(context->core, slot) && addr_equal(addr, context_vip_addr(context, slot))) {
        return true;
    }
    if (netlink_has(context->netlink, addr)) {
        return false;
    }
    queue_inherited_after_release_hook(owed, slot);
    return true;
}

static void resolve_inherited_records(struct owed_releases *owed)
{
    owed->has_inherited = false;
    for (int chunk = 0; chunk < CHUNKS_N; chunk++) {
        FOR_BITS(bit, owed->inherited[chunk]) {
            int slot = chunk * CHUNK_SLOTS + bit;
            if (resolve_inherited_record(owed, slot)) {
                bitset_assign(owed->inherited, slot, false);
                owed->has_lingering = true;
            } else {
                owed->has_inherited = true;
            }
        }
    }
}

/* ---------------------------------------------------------------- Records of this process */

/* Returns the after-release hook of the VIP in `slot` if this node owns that VIP, and otherwise NULL. */
static const struct hook *get_hook_of_own_vip(const struct context *context, int slot)
{
    const struct vip *vip = &context->table->vips[slot];

    if (!vip->used || !context_owns_vip(context, vip)) {
        return NULL;
    }
    return table_hook(context->table, vip, HOOK_AFTER_RELEASE);
}

static void write_record(struct owed_releases *owed, int slot, const struct hook *hook)
{
    const struct context *context = owed->context;
    struct hook_event event = {.point = HOOK_AFTER_RELEASE, .cause = HOOK_AGAIN};
    struct release_record record;

    hook_describe(context->table, (uint16_t)slot, core_link_for(context->core, slot), context->name, &event);
    memset(&record, 0, sizeof record);
    record.moved = context->table->vips[slot].moved;
    record.address = event.address;
    record.hook.timeout_ms = hook->timeout_ms;
    TEXT_COPY(record.hook.program, hook->program);
    TEXT_COPY(record.name, event.name);
    TEXT_COPY(record.group, event.group);
    TEXT_COPY(record.dev, event.dev);
    /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): the padding of both records is zero. */
    if (bitset_test(owed->recorded, slot) && memcmp(&record, &owed->records[slot], sizeof record) == 0) {
        return;
    }
    memcpy(&owed->records[slot], &record, sizeof record);
    bitset_assign(owed->recorded, slot, true);
    bitset_assign(owed->unsaved, slot, true);
}

static void delete_finished_records(struct owed_releases *owed)
{
    const struct context *context = owed->context;

    owed->has_lingering = false;
    for (int chunk = 0; chunk < CHUNKS_N; chunk++) {
        FOR_BITS(bit, owed->recorded[chunk] & ~owed->inherited[chunk]) {
            int slot = chunk * CHUNK_SLOTS + bit;
            if (get_hook_of_own_vip(context, slot) != NULL) {
                continue;
            }
            bool is_leaving =
                core_took(context->core, slot) && !context_owns_vip(context, &context->table->vips[slot]);
            if (is_leaving || hooks_are_pending(owed->hooks, slot)) {
                owed->has_lingering = true;
                continue;
            }
            bitset_assign(owed->recorded, slot, false);
            bitset_assign(owed->unsaved, slot, true);
        }
    }
}

static void write_records_of_own_vips(struct owed_releases *owed)
{
    for (int slot = 0; slot < owed->context->table->vips_end; slot++) {
        const struct hook *hook = get_hook_of_own_vip(owed->context, slot);
        if (hook != NULL && !bitset_test(owed->inherited, slot)) {
            write_record(owed, slot, hook);
        }
    }
}

void owed_releases_poll(struct owed_releases *owed, struct store *store)
{
    const struct context *context = owed->context;

    if (store == NULL || context->netlink == NULL || context_is_stopping(context)) {
        return;
    }
    if (!owed->is_loaded) {
        owed->is_loaded = true;
        (void)log_error(LOG_STORE, "loading the pending after-release hooks", load_records(owed, store));
    }
    if (owed->has_inherited) {
        resolve_inherited_records(owed);
        owed->table_changed = 0;
    }
    bool has_table_changed = context->caught_up && owed->table_changed != context->table->changed;
    if (has_table_changed) {
        owed->table_changed = context->table->changed;
        write_records_of_own_vips(owed);
    }
    if (has_table_changed || owed->has_lingering) {
        delete_finished_records(owed);
        save_changed_chunks(owed, store);
    }
}

void owed_releases_settle(struct owed_releases *owed, struct store *store)
{
    if (store == NULL) {
        return;
    }
    for (int chunk = 0; chunk < CHUNKS_N; chunk++) {
        FOR_BITS(bit, owed->recorded[chunk] & ~owed->inherited[chunk]) {
            int slot = chunk * CHUNK_SLOTS + bit;
            if (!hooks_are_pending(owed->hooks, slot)) {
                bitset_assign(owed->recorded, slot, false);
                bitset_assign(owed->unsaved, slot, true);
            }
        }
    }
    save_changed_chunks(owed, store);
}
