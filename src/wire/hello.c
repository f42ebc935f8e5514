#include "wire/hello.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "wire/fields.h"
#include "wire/frame.h"

/* Memory for one tree: the limit also bounds what a stranger's 4 KiB can make of it. */
#define ARENA_LIMIT ((size_t)256 << 10)

enum member_type
{
    MEMBER_UINT,
    MEMBER_OPTIONAL_UINT, /* always written; read as 0 if it is missing or no number */
    MEMBER_BOOL,
    MEMBER_STRING,
};

/* A member of struct hello that every hello carries, with the member's name as its key. The tables of these rows
 * serve both writing and reading, and their order is the order on the wire. */
struct hello_member
{
    const char *key;
    enum member_type type;
    size_t offset;
    size_t size;
};

#define HELLO_MEMBER(name, type) {#name, type, offsetof(struct hello, name), sizeof((struct hello *)0)->name}

/* These members are written before the keys of a refusal. */
static const struct hello_member PROTOCOL_MEMBERS[] = {
    HELLO_MEMBER(protocol_min, MEMBER_UINT),
    HELLO_MEMBER(protocol_max, MEMBER_UINT),
};

/* These members are written after the keys of a refusal. */
static const struct hello_member SENDER_MEMBERS[] = {
    HELLO_MEMBER(cluster, MEMBER_STRING),
    HELLO_MEMBER(cluster_id, MEMBER_UINT),
    HELLO_MEMBER(name, MEMBER_STRING),
    HELLO_MEMBER(from, MEMBER_UINT),
    HELLO_MEMBER(to, MEMBER_UINT),
    HELLO_MEMBER(identity, MEMBER_UINT),
    HELLO_MEMBER(pinned, MEMBER_UINT),
    HELLO_MEMBER(run, MEMBER_UINT),
    HELLO_MEMBER(host, MEMBER_OPTIONAL_UINT), /* The first versions do not send the host. */
    HELLO_MEMBER(founded, MEMBER_BOOL),
    HELLO_MEMBER(founders, MEMBER_UINT),
    HELLO_MEMBER(version, MEMBER_STRING),
    HELLO_MEMBER(format, MEMBER_UINT),
    HELLO_MEMBER(last_term, MEMBER_UINT),
    HELLO_MEMBER(last_index, MEMBER_UINT),
    HELLO_MEMBER(seen_run, MEMBER_UINT),
    HELLO_MEMBER(seen_term, MEMBER_UINT),
    HELLO_MEMBER(seen_index, MEMBER_UINT),
    HELLO_MEMBER(link, MEMBER_UINT),
};

/* Graphic ASCII without the quote: fit for a log line as it is. A refusal may come from a node that has no name yet. */
static bool is_name(const char *text, size_t size, bool may_be_empty)
{
    size_t n = strnlen(text, size);

    if (n == size) {
        return false;
    }
    if (n == 0 && !may_be_empty) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        if (text[i] < '!' || text[i] > '~' || text[i] == '"') {
            return false;
        }
    }
    return true;
}

static bool is_sound(const struct hello *hello)
{
    return is_name(hello->cluster, sizeof hello->cluster, hello->refused) &&
           is_name(hello->name, sizeof hello->name, hello->refused) &&
           is_name(hello->version, sizeof hello->version, true) &&
           hello->protocol_min > 0 && hello->protocol_min <= hello->protocol_max &&
           (hello->refused || (hello->from != 0 && hello->run != 0));
}

static void write_members(struct value_arena *arena, struct value *map, const struct hello_member *members, size_t n,
                          const struct hello *hello)
{
    FOR_FIRST(member, members, n) {
        const char *at = (const char *)hello + member->offset;

        switch (member->type) {
        case MEMBER_UINT:
        case MEMBER_OPTIONAL_UINT:
            value_put_uint(arena, map, member->key, field_load(at, member->size));
            break;
        case MEMBER_BOOL:
            value_put_bool(arena, map, member->key, *(const bool *)at);
            break;
        case MEMBER_STRING:
            value_put_string(arena, map, member->key, at);
            break;
        }
    }
}

static struct value *write_voters(struct value_arena *arena, const struct hello *hello)
{
    struct value *voters = value_array(arena);

    FOR_FIRST(voter, hello->voters, MIN(hello->n_voters, VOTERS_MAX)) {
        struct value *item = value_map(arena);
        value_put_uint(arena, item, "id", voter->id);
        value_put_bytes(arena, item, "credential", voter->credential, CREDENTIAL_SIZE);
        value_push(arena, voters, item);
    }
    return voters;
}

static struct value *write_branch(struct value_arena *arena, const struct branch *branch)
{
    struct value *map = value_map(arena);

    value_put_uint(arena, map, "epoch", branch->epoch);
    value_put_uint(arena, map, "log_epoch", branch->log_epoch);
    value_put_uint(arena, map, "takeover_number", branch->takeover_number);
    value_put_uint(arena, map, "takeover_node", branch->takeover_node);
    value_put_uint(arena, map, "revised_ms", (uint64_t)MAX(branch->revised_ms, 0));
    value_put_bool(arena, map, "has_changes", branch->has_changes);
    value_put_bool(arena, map, "serves", branch->serves);
    if (branch->is_dated) {
        value_put_uint(arena, map, "taken_over_ms", (uint64_t)MAX(branch->taken_over_ms, 0));
    }
    return map;
}

struct value *hello_value(struct value_arena *arena, const struct hello *hello)
{
    struct value *map = value_map(arena);

    write_members(arena, map, PROTOCOL_MEMBERS, countof(PROTOCOL_MEMBERS), hello);
    if (hello->refused) {
        value_put_string(arena, map, "refused", hello->reason);
    }
    if (hello->gone) {
        value_put_bool(arena, map, "gone", true);
    }
    write_members(arena, map, SENDER_MEMBERS, countof(SENDER_MEMBERS), hello);
    if (hello->proof_len > 0) {
        value_put_bytes(arena, map, "credential", hello->credential, sizeof hello->credential);
        value_put_bytes(arena, map, "proof", hello->proof, hello->proof_len);
    }
    if (hello->n_voters > 0) {
        value_put(arena, map, "voters", write_voters(arena, hello));
    }
    if (hello->has_branch) {
        value_put(arena, map, "branch", write_branch(arena, &hello->branch));
    }
    return map;
}

int hello_encode(const struct hello *hello, void *buf, size_t size, size_t *ret_len)
{
    AUTO_ARENA(arena, ARENA_LIMIT);
    void *bytes;

    if (!is_sound(hello) || strnlen(hello->reason, sizeof hello->reason) == sizeof hello->reason) {
        return -EINVAL;
    }
    struct value *tree = hello_value(&arena, hello);
    if (value_failed(&arena)) {
        return -ENOMEM;
    }
    int err = value_encode(tree, 0, size, &bytes, ret_len);
    if (err == -E2BIG) {
        return -ENOBUFS;
    }
    if (err != 0) {
        return err;
    }
    memcpy(buf, bytes, *ret_len);
    free(bytes);
    return 0;
}

/* Only to be shown: cut and cleaned rather than refused. */
static void take_reason(const char *text, char ret[HELLO_REASON_SIZE])
{
    text_copy(ret, HELLO_REASON_SIZE, text);
    for (char *c = ret; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~' || *c == '"') {
            *c = '?';
        }
    }
}

/* Returns false if the value is missing, has the wrong type, or does not fit into the member. */
static bool read_member(const struct value *value, const struct hello_member *member, struct hello *hello)
{
    char *at = (char *)hello + member->offset;

    switch (member->type) {
    case MEMBER_UINT:
        if (!value_is(value, VALUE_UINT)) {
            return false;
        }
        if (value->unsigned_integer > UINT64_MAX >> (64 - 8 * member->size)) {
            return false;
        }
        field_store(at, member->size, value->unsigned_integer);
        return true;
    case MEMBER_OPTIONAL_UINT:
        field_store(at, member->size, value_as_uint(value, 0));
        return true;
    case MEMBER_BOOL:
        if (!value_is(value, VALUE_BOOL)) {
            return false;
        }
        *(bool *)at = value->boolean;
        return true;
    case MEMBER_STRING:
        if (!value_is(value, VALUE_STRING)) {
            return false;
        }
        return text_copy(at, member->size, value->string);
    }
    return false;
}

static bool read_members(const struct value *map, const struct hello_member *members, size_t n, struct hello *hello)
{
    FOR_FIRST(member, members, n) {
        if (!read_member(value_get(map, member->key), member, hello)) {
            return false;
        }
    }
    return true;
}

static bool take_credential(const struct value *map, uint8_t ret[CREDENTIAL_SIZE])
{
    return value_as_bytes(value_get(map, "credential"), ret, CREDENTIAL_SIZE) == CREDENTIAL_SIZE;
}

static bool read_refusal(const struct value *map, struct hello *hello)
{
    const struct value *refused = value_get(map, "refused");
    const struct value *gone = value_get(map, "gone");

    if (gone != NULL && !value_is(gone, VALUE_BOOL)) {
        return false;
    }
    hello->gone = value_as_bool(gone, false);
    if (refused != NULL) {
        hello->refused = true;
        take_reason(value_as_string(refused, "no reason given"), hello->reason);
    }
    return true;
}

static bool read_proof(const struct value *map, struct hello *hello)
{
    if (value_get(map, "credential") == NULL) {
        return true; /* The first versions send no credential. */
    }
    if (!take_credential(map, hello->credential)) {
        return false;
    }
    hello->proof_len = (uint8_t)value_as_bytes(value_get(map, "proof"), hello->proof, sizeof hello->proof);
    return hello->proof_len > 0;
}

static bool read_voters(const struct value *map, struct hello *hello)
{
    FOR_ITEMS(item, value_get(map, "voters")) {
        if (hello->n_voters >= VOTERS_MAX) {
            return false;
        }
        struct member_credential *voter = &hello->voters[hello->n_voters];
        voter->id = value_get_uint(item, "id", 0);
        if (voter->id == 0) {
            return false;
        }
        if (!take_credential(item, voter->credential)) {
            return false;
        }
        hello->n_voters++;
    }
    return true;
}

static bool read_branch(const struct value *map, struct hello *hello)
{
    const struct value *branch = value_get(map, "branch");

    if (branch == NULL) {
        return true;
    }
    uint64_t epoch = value_get_uint(branch, "epoch", UINT64_MAX);
    uint64_t log_epoch = value_get_uint(branch, "log_epoch", UINT64_MAX);
    uint64_t revised_ms = value_get_uint(branch, "revised_ms", 0);
    uint64_t taken_over_ms = value_get_uint(branch, "taken_over_ms", 0);
    if (epoch > EPOCH_MAX || log_epoch > EPOCH_MAX || revised_ms > INT64_MAX || taken_over_ms > INT64_MAX) {
        return false;
    }
    hello->has_branch = true;
    hello->branch.epoch = (uint32_t)epoch;
    hello->branch.log_epoch = (uint32_t)log_epoch;
    hello->branch.takeover_number = value_get_uint(branch, "takeover_number", 0);
    hello->branch.takeover_node = value_get_uint(branch, "takeover_node", 0);
    hello->branch.revised_ms = (int64_t)revised_ms;
    hello->branch.taken_over_ms = (int64_t)taken_over_ms;
    hello->branch.is_dated = value_get(branch, "taken_over_ms") != NULL;
    hello->branch.has_changes = value_get_bool(branch, "has_changes", false);
    hello->branch.serves = value_get_bool(branch, "serves", false);
    return true;
}

int hello_read(const struct value *map, struct hello *ret)
{
    struct hello hello = {0};

    if (!read_members(map, PROTOCOL_MEMBERS, countof(PROTOCOL_MEMBERS), &hello)) {
        return -EBADMSG;
    }
    if (!read_refusal(map, &hello)) {
        return -EBADMSG;
    }
    if (!read_members(map, SENDER_MEMBERS, countof(SENDER_MEMBERS), &hello)) {
        return -EBADMSG;
    }
    if (!read_proof(map, &hello)) {
        return -EBADMSG;
    }
    if (!read_voters(map, &hello)) {
        return -EBADMSG;
    }
    if (!read_branch(map, &hello)) {
        return -EBADMSG;
    }
    if (!is_sound(&hello)) {
        return -EBADMSG;
    }
    *ret = hello;
    return 0;
}

int hello_decode(const void *data, size_t len, struct hello *ret)
{
    AUTO_ARENA(arena, ARENA_LIMIT);
    const struct value *map = NULL;

    if (len > channel_max(CHANNEL_HELLO)) {
        return -E2BIG;
    }
    int err = value_decode(&arena, data, len, &map);
    if (err < 0) {
        return err;
    }
    return hello_read(map, ret);
}

uint32_t hello_protocol(const struct hello *a, const struct hello *b)
{
    uint32_t low = MAX(a->protocol_min, b->protocol_min);
    uint32_t high = MIN(a->protocol_max, b->protocol_max);

    return low <= high ? high : 0;
}
