#include "daemon/cluster/forward.h"

#include <string.h>

#include "base/big_endian.h"
#include "base/heap.h"

#define UNANSWERED_CALL_NUMBER 0 /* No pending request has this number, so any reply is dropped. */

uint64_t forward_get_connected_leader(const struct context *context, const struct members *members)
{
    uint64_t leader = core_leader(context->core);

    if (leader == 0 || leader == context->self || !peers_is_connected(members_peers(members), leader)) {
        return 0;
    }
    return leader;
}

static bool send_with_header(const struct members *members, uint64_t to, enum channel channel,
                             const uint8_t *header, size_t header_len, const void *body, size_t body_len)
{
    struct peers *peers = members_peers(members);

    if (!peers || !peers_is_connected(peers, to)) {
        return false;
    }
    AUTO_FREE uint8_t *message = HEAP_NEW(uint8_t, header_len + body_len);
    if (!message) {
        return false;
    }
    memcpy(message, header, header_len);
    memcpy(message + header_len, body, body_len);
    return peers_send(peers, to, channel, message, header_len + body_len) == 0;
}

bool forward_send_encoded_request(const struct members *members, uint64_t to, uint64_t number, uint32_t uid,
                                  const void *bytes, size_t len)
{
    uint8_t header[FORWARD_REQUEST_HEADER_SIZE];

    big_endian_put(header, number, sizeof number);
    big_endian_put(header + sizeof number, uid, sizeof uid);
    return send_with_header(members, to, CHANNEL_FORWARD, header, sizeof header, bytes, len);
}

bool forward_send_request(const struct members *members, uint64_t to, uint64_t number, uint32_t uid,
                          const struct control_request *request)
{
    AUTO_FREE void *frame = NULL;
    size_t len = 0;

    if (control_request_encode(request, &frame, &len) != 0) {
        return false;
    }
    return forward_send_encoded_request(members, to, number, uid, (uint8_t *)frame + CONTROL_FRAME_SIZE,
                                        len - CONTROL_FRAME_SIZE);
}

bool forward_send_reply(const struct members *members, uint64_t to, uint64_t number, const void *frame,
                        size_t len)
{
    uint8_t header[FORWARD_REPLY_HEADER_SIZE];

    big_endian_put(header, number, sizeof number);
    return send_with_header(members, to, CHANNEL_FORWARD_REPLY, header, sizeof header, frame, len);
}

bool forward_notify_leader(const struct context *context, const struct members *members, const char *op,
                           const struct value *args, const struct value_arena *arena)
{
    return forward_notify_node(members, forward_get_connected_leader(context, members), op, args, arena);
}

bool forward_notify_node(const struct members *members, uint64_t to, const char *op, const struct value *args,
                         const struct value_arena *arena)
{
    struct control_request request = {.args = args};

    if (value_failed(arena)) {
        return false;
    }
    TEXT_COPY(request.op, op);
    return forward_send_request(members, to, UNANSWERED_CALL_NUMBER, 0, &request);
}
