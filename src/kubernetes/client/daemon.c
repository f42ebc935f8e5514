/* Converts JSON to the arguments of libvipd, and classifies the replies. See daemon.h. */

#include "kubernetes/client/daemon.h"

#include "base/buffer.h"

#define READ_TIMEOUT_MS 3000
#define DEPTH_MAX 8

static struct vipd_value *convert_value(struct vipd_args *args, const json_t *json, int depth);

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it. */
static void convert_members(struct vipd_args *args, struct vipd_value *map, const json_t *object, int depth)
{
    const char *key;
    const json_t *value;

    json_object_foreach((json_t *)object, key, value) {
        if (!json_is_null(value)) {
            vipd_put(args, map, key, convert_value(args, value, depth + 1));
        }
    }
}

static struct vipd_value *convert_value(struct vipd_args *args, const json_t *json, int depth)
{
    struct vipd_value *container = NULL;

    switch (depth < DEPTH_MAX ? json_typeof(json) : JSON_NULL) {
    case JSON_OBJECT:
        container = vipd_new_map(args);
        convert_members(args, container, json, depth);
        return container;
    case JSON_ARRAY:
        container = vipd_new_array(args);
        FOR_JSON(item, json) {
            vipd_push(args, container, convert_value(args, item, depth + 1));
        }
        return container;
    case JSON_STRING:
        return vipd_new_text(args, json_string_value(json));
    case JSON_INTEGER:
        return vipd_new_int(args, json_integer_value(json));
    case JSON_TRUE:
    case JSON_FALSE:
        return vipd_new_bool(args, json_is_true(json));
    case JSON_REAL:
    case JSON_NULL:
        break;
    }
    return vipd_new_text(args, "?"); /* No attribute has such a value, so the daemon rejects it. */
}

static int send_request(const char *op, const json_t *json, const struct vipd_options *options,
                        struct vipd_reply **ret)
{
    struct vipd_client *client = NULL;

    int err = vipd_client_open(NULL, &client);
    if (err != 0) {
        return err;
    }
    struct vipd_args *args = vipd_args_new();
    convert_members(args, vipd_args_root(args), json, 0);
    err = vipd_call(client, op, args, options, ret);
    vipd_args_free(args);
    vipd_client_close(client);
    return err;
}

struct vipd_reply *daemon_read(const char *op, const json_t *args)
{
    const struct vipd_options options = {.timeout_ms = READ_TIMEOUT_MS};
    struct vipd_reply *reply = NULL;

    if (send_request(op, args, &options, &reply) != 0) {
        return NULL;
    }
    if (vipd_reply_code(reply) != VIPD_DONE) {
        vipd_reply_free(reply);
        return NULL;
    }
    return reply;
}

enum daemon_outcome daemon_change(const char *op, const json_t *args, struct vipd_options options,
                                  char ret_message[DAEMON_MESSAGE_SIZE])
{
    AUTO_REPLY struct vipd_reply *reply = NULL;

    int err = send_request(op, args, &options, &reply);
    if (err != 0) {
        text_copy(ret_message, DAEMON_MESSAGE_SIZE, strerror(-err));
        return err == -EMSGSIZE ? DAEMON_INVALID : DAEMON_UNAVAILABLE;
    }
    if (vipd_reply_code(reply) == VIPD_DONE) {
        ret_message[0] = '\0';
        return DAEMON_DONE;
    }
    text_format(ret_message, DAEMON_MESSAGE_SIZE, "%s (%s)", vipd_reply_error(reply),
                vipd_reply_cause(reply));
    switch (vipd_reply_code(reply)) {
    case VIPD_USAGE:
        return DAEMON_INVALID;
    case VIPD_NOT_FOUND:
        return DAEMON_NOT_FOUND;
    case VIPD_NO_QUORUM:
    case VIPD_TIMEOUT:
        return DAEMON_UNAVAILABLE;
    case VIPD_DONE:
    case VIPD_FAILED:
    case VIPD_UNSAFE:
    case VIPD_CONFLICT:
        break;
    }
    return DAEMON_REFUSED;
}
