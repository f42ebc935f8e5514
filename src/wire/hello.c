#include "wire/hello.h"

#include "wire/fields.h"
#include "wire/frame.h"

/* Memory for one tree: the limit also bounds what a stranger's 4 KiB can make of it. */
#define ARENA_LIMIT ((size_t)256 << 10)

/* What every hello has, under the names of the members. */
#define NAMED(row, member) {#member, row(hello, member)}
static const struct named
{
    const char *key;
    struct field field;
} MEMBERS[] = {
    NAMED(UINT, protocol_min), NAMED(UINT, protocol_max), NAMED(TEXT, cluster),  NAMED(UINT, cluster_id), NAMED(TEXT, name),
    NAMED(UINT, from),         NAMED(UINT, to),           NAMED(UINT, identity), NAMED(UINT, pinned),     NAMED(UINT, run),
    NAMED(BOOL, founded),      NAMED(UINT, founders),     NAMED(TEXT, version),  NAMED(UINT, format),     NAMED(UINT, last_term),
    NAMED(UINT, last_index),   NAMED(UINT, seen_run),     NAMED(UINT, seen_term), NAMED(UINT, seen_index), NAMED(UINT, link),
};

/* Graphic ASCII without the quote: fit for a log line as it is. A refusal may come from a node that has no name yet. */
static bool is_name(const char *text, size_t size, bool may_be_empty)
{
    size_t n = strnlen(text, size);

    if (n == size || (n == 0 && !may_be_empty)) {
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

struct value *hello_value(struct value_arena *arena, const struct hello *hello)
{
    struct value *voters = value_array(arena);
    struct value *map = value_row(arena, "protocol_min %u, protocol_max %u, refused %p?, gone %d?", hello->protocol_min, hello->protocol_max,
                                  hello->refused ? (void *)value_string(arena, hello->reason) : NULL, hello->gone);

    value_fill(arena, map, "cluster %s, cluster_id %ju, name %s, from %ju, to %ju, identity %ju, pinned %ju, run %ju, host %ju", hello->cluster,
               hello->cluster_id, hello->name, hello->from, hello->to, hello->identity, hello->pinned, hello->run, hello->host);
    value_fill(arena, map, "founded %d, founders %ju, version %s, format %u", hello->founded, hello->founders, hello->version, hello->format);
    value_fill(arena, map, "last_term %ju, last_index %ju, seen_run %ju, seen_term %ju, seen_index %ju, link %ju", hello->last_term, hello->last_index,
               hello->seen_run, hello->seen_term, hello->seen_index, hello->link);
    if (hello->proof_len > 0) {
        value_put_bytes(arena, map, "credential", hello->credential, sizeof hello->credential);
        value_put_bytes(arena, map, "proof", hello->proof, hello->proof_len);
    }
    FOR_FIRST(voter, hello->voters, MIN(hello->n_voters, VOTERS_MAX)) {
        struct value *item = value_row(arena, "id %ju", voter->id);
        value_put_bytes(arena, item, "credential", voter->credential, CREDENTIAL_SIZE);
        value_push(arena, voters, item);
    }
    return value_fill(arena, map, "voters %p?", hello->n_voters > 0 ? (void *)voters : NULL);
}

int hello_encode(const struct hello *hello, void *buf, size_t size, size_t *ret_len)
{
    AUTO_ARENA(arena, ARENA_LIMIT);
    void *bytes;

    if (!is_sound(hello) || strnlen(hello->reason, sizeof hello->reason) == sizeof hello->reason) {
        return -EINVAL;
    }
    struct value *tree = hello_value(&arena, hello);
    int r = value_failed(&arena) ? -ENOMEM : value_encode(tree, 0, size, &bytes, ret_len);
    if (r == 0) {
        memcpy(buf, bytes, *ret_len);
        free(bytes);
    }
    return r == -E2BIG ? -ENOBUFS : r;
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

static bool take_member(const struct value *value, const struct field *field, char *at)
{
    if (field->type == FIELD_TEXT) {
        return value_is(value, VALUE_STRING) && text_copy(at, field->size, value->string);
    }
    field_store(at, field->size, value_as_uint(value, value_as_bool(value, false)));
    return field->type == FIELD_BOOL ? value_is(value, VALUE_BOOL) : value_is(value, VALUE_UINT) && value->unsigned_integer <= field->max;
}

static bool take_credential(const struct value *map, uint8_t ret[CREDENTIAL_SIZE])
{
    return value_as_bytes(value_get(map, "credential"), ret, CREDENTIAL_SIZE) == CREDENTIAL_SIZE;
}

int hello_read(const struct value *map, struct hello *ret)
{
    const struct value *refused = value_get(map, "refused"), *gone = value_get(map, "gone");
    struct hello hello = {.refused = refused, .gone = value_as_bool(gone, false), .host = value_get_uint(map, "host", 0) /* the first versions did not tell */};
    bool good = gone == NULL || value_is(gone, VALUE_BOOL);

    FOR_ALL(member, MEMBERS) {
        good &= take_member(value_get(map, member->key), &member->field, (char *)&hello + member->field.offset);
    }
    take_reason(value_as_string(refused, refused != NULL ? "no reason given" : ""), hello.reason);
    if (value_get(map, "credential") != NULL) { /* nor this */
        hello.proof_len = (uint8_t)value_as_bytes(value_get(map, "proof"), hello.proof, sizeof hello.proof);
        good &= take_credential(map, hello.credential) && hello.proof_len > 0;
    }
    FOR_ITEMS(item, value_get(map, "voters")) {
        struct member_credential *voter = &hello.voters[hello.n_voters];
        good = good && hello.n_voters++ < VOTERS_MAX && (voter->id = value_get_uint(item, "id", 0)) != 0 && take_credential(item, voter->credential);
        if (!good) {
            break;
        }
    }
    if (!good || !is_sound(&hello)) {
        return -EBADMSG;
    }
    *ret = hello;
    return 0;
}

int hello_decode(const void *data, size_t len, struct hello *ret)
{
    AUTO_ARENA(arena, ARENA_LIMIT);
    const struct value *map = NULL;
    int r = len > channel_max(CHANNEL_HELLO) ? -E2BIG : value_decode(&arena, data, len, &map);

    return r < 0 ? r : hello_read(map, ret);
}

uint32_t hello_protocol(const struct hello *a, const struct hello *b)
{
    uint32_t low = MAX(a->protocol_min, b->protocol_min);
    uint32_t high = MIN(a->protocol_max, b->protocol_max);

    return low <= high ? high : 0;
}
