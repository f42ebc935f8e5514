#include "wire/control.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/big_endian.h"

#define ENVELOPE_MAX ((size_t)64 << 10) /* arena for the envelope's own few values */

uint32_t control_frame_len(const unsigned char bytes[CONTROL_FRAME_SIZE])
{
    return (uint32_t)big_endian_get(bytes, CONTROL_FRAME_SIZE);
}

struct control_reply control_make_error(enum error_cause cause, const char *error, const char *hint)
{
    return (struct control_reply){
        .code = (enum control_code)error_cause_get_exit_code(cause),
        .cause = error_cause_get_word(cause),
        .error = error,
        .hint = hint,
    };
}

static int encode(struct value_arena *arena, const struct value *envelope, size_t limit, void **ret, size_t *ret_len)
{
    if (value_failed(arena)) {
        return -ENOMEM;
    }
    int err = value_encode(envelope, CONTROL_FRAME_SIZE, limit, ret, ret_len);
    if (err != 0) {
        return err;
    }
    big_endian_put(*ret, *ret_len - CONTROL_FRAME_SIZE, CONTROL_FRAME_SIZE);
    return 0;
}

/* Puts a tree of another arena into the map, unless the tree is NULL. Only its root is copied, so the tree stays
 * as it was. */
static void put_optional_tree(struct value_arena *arena, struct value *map, const char *key, const struct value *tree)
{
    if (tree == NULL) {
        return;
    }
    struct value *root = value_nil(arena);
    if (root == NULL) {
        return; /* The arena has recorded the failure. */
    }
    *root = *tree;
    root->next = NULL;
    value_put(arena, map, key, root);
}

static void put_optional_flag(struct value_arena *arena, struct value *map, const char *key, bool flag)
{
    if (flag) {
        value_put_bool(arena, map, key, true);
    }
}

static void put_optional_string(struct value_arena *arena, struct value *map, const char *key, const char *string)
{
    if (string != NULL && string[0] != '\0') {
        value_put_string(arena, map, key, string);
    }
}

int control_request_encode(const struct control_request *request, void **ret, size_t *ret_len)
{
    AUTO_ARENA(arena, ENVELOPE_MAX);
    struct value *envelope = value_map(&arena);

    value_put_uint(&arena, envelope, "v", CONTROL_VERSION);
    value_put_uint(&arena, envelope, "id", request->id);
    value_put_string(&arena, envelope, "op", request->op);
    put_optional_tree(&arena, envelope, "args", request->args);
    put_optional_flag(&arena, envelope, "force", request->force);
    put_optional_flag(&arena, envelope, "dry_run", request->dry_run);
    if (request->timeout_ms != 0) {
        value_put_uint(&arena, envelope, "timeout_ms", request->timeout_ms);
    }
    if (request->sudo_user != NULL) {
        value_put_string(&arena, envelope, "sudo_user", request->sudo_user);
    }
    if (request->has_since) {
        value_put_uint(&arena, envelope, "since", request->since);
    }
    return encode(&arena, envelope, CONTROL_REQUEST_MAX, ret, ret_len);
}

int control_request_date(uint8_t **bytes, size_t *len, uint64_t since)
{
    static const char key[] = "\xa5since\xcf"; /* and a number of eight bytes, as MessagePack has them */
    enum { KEY = sizeof key - 1, FEW = 0x80, FEW_MAX = 0x8f };

    if (*len == 0) {
        return -EBADMSG;
    }
    if ((*bytes)[0] < FEW || (*bytes)[0] >= FEW_MAX) { /* a map with up to 15 keys has their number in its first byte */
        return -EBADMSG;
    }
    uint8_t *longer = realloc(*bytes, *len + KEY + 8);
    if (longer == NULL) {
        return -ENOMEM;
    }
    longer[0]++;
    memcpy(longer + *len, key, KEY);
    big_endian_put(longer + *len + KEY, since, 8);
    *bytes = longer;
    *len += KEY + 8;
    return 0;
}

int control_reply_encode(const struct control_reply *reply, void **ret, size_t *ret_len)
{
    AUTO_ARENA(arena, ENVELOPE_MAX * 4);
    struct value *envelope = value_map(&arena);

    value_put_uint(&arena, envelope, "v", CONTROL_VERSION);
    value_put_uint(&arena, envelope, "code", reply->code);
    put_optional_string(&arena, envelope, "cause", reply->cause);
    put_optional_string(&arena, envelope, "error", reply->error);
    put_optional_string(&arena, envelope, "hint", reply->hint);
    value_put_uint(&arena, envelope, "index", reply->index);
    put_optional_flag(&arena, envelope, "retry", reply->retry);
    put_optional_flag(&arena, envelope, "brief", reply->is_retry_brief);
    put_optional_flag(&arena, envelope, "unknown", reply->unknown);
    put_optional_flag(&arena, envelope, "local", reply->local);
    put_optional_tree(&arena, envelope, "result", reply->result);
    return encode(&arena, envelope, CONTROL_REPLY_MAX, ret, ret_len);
}

static const char *request_read(const struct value *envelope, const struct value *nothing, struct control_request *ret)
{
    const struct value *args = value_get(envelope, "args");
    const char *op = value_get_string(envelope, "op", NULL);
    uint64_t timeout_ms = value_get_uint(envelope, "timeout_ms", 0);

    if (!value_is(envelope, VALUE_MAP)) {
        return "the request is not a map";
    }
    if (value_get_uint(envelope, "v", 0) != CONTROL_VERSION) {
        return "the request uses another version of the control protocol (this daemon supports version 1)";
    }
    if (op == NULL || op[0] == '\0') {
        return "the request names no operation";
    }
    if (strlen(op) >= CONTROL_OP_SIZE) {
        return "the request names no operation";
    }
    if (args != NULL && !value_is(args, VALUE_MAP)) {
        return "the request's arguments are not a map";
    }
    *ret = (struct control_request){
        .id = value_get_uint(envelope, "id", 0),
        .args = args != NULL ? args : nothing,
        .force = value_get_bool(envelope, "force", false),
        .dry_run = value_get_bool(envelope, "dry_run", false),
        .sudo_user = value_get_string(envelope, "sudo_user", NULL),
        .timeout_ms = (uint32_t)MIN(timeout_ms, CONTROL_TIMEOUT_MAX_MS),
    };
    ret->has_since = value_is(value_get(envelope, "since"), VALUE_UINT);
    ret->since = value_get_uint(envelope, "since", 0);
    strcpy(ret->op, op);
    return NULL;
}

static const char *describe_decode_error(int err)
{
    if (err == -ENOMEM) {
        return "out of memory";
    }
    if (err == -E2BIG) {
        return "the request exceeds a size limit";
    }
    return "the request is malformed";
}

int control_request_decode(struct value_arena *arena, const void *bytes, size_t len, struct control_request *ret,
                           const char **ret_why)
{
    const struct value *envelope;
    const struct value *nothing = value_map(arena);

    if (nothing == NULL) {
        *ret_why = describe_decode_error(-ENOMEM);
        return -ENOMEM;
    }
    int err = value_decode(arena, bytes, len, &envelope);
    if (err < 0) {
        *ret_why = describe_decode_error(err);
        return err;
    }
    const char *why = request_read(envelope, nothing, ret);
    if (why != NULL) {
        *ret_why = why;
        return -EBADMSG;
    }
    return 0;
}

int control_reply_decode(struct value_arena *arena, const void *bytes, size_t len, struct control_reply *ret)
{
    const struct value *envelope;
    int r = value_decode(arena, bytes, len, &envelope);

    if (r < 0) {
        return r;
    }
    uint64_t code = value_get_uint(envelope, "code", UINT64_MAX);
    if (value_get_uint(envelope, "v", 0) != CONTROL_VERSION || code == UINT64_MAX) {
        return -EBADMSG;
    }
    *ret = (struct control_reply){
        .code = code < CONTROL_CODES_N ? (enum control_code)code : CONTROL_FAILED,
        .cause = value_get_string(envelope, "cause", NULL),
        .error = value_get_string(envelope, "error", NULL),
        .hint = value_get_string(envelope, "hint", NULL),
        .index = value_get_uint(envelope, "index", 0),
        .retry = value_get_bool(envelope, "retry", false),
        .is_retry_brief = value_get_bool(envelope, "brief", false),
        .unknown = value_get_bool(envelope, "unknown", false),
        .local = value_get_bool(envelope, "local", false),
        .result = value_get(envelope, "result"),
    };
    return 0;
}

int control_reply_decode_frame(struct value_arena *arena, const void *frame, size_t len, struct control_reply *ret)
{
    if (len <= CONTROL_FRAME_SIZE) {
        return -EBADMSG;
    }
    return control_reply_decode(arena, (const uint8_t *)frame + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE, ret);
}
