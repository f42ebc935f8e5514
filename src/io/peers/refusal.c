/* What is told of refusals. An attempt that is refused is repeated for ever, and a stranger may try as often as it likes:
 * of each kind one is told a minute, with how many there were; for each peer by itself, and once for all that are none,
 * so that no stranger can hide what is wrong with a peer. What a hello is refused for is told at once when it is new. */

#include <stdio.h>

#include "base/buffer.h"
#include "io/peers/private.h"

#define TOLD_EVERY_MS 60000

static struct peer *peer_of(const struct conn *conn)
{
    struct peer *peer = peers_find(conn->peers, conn->id);

    if (peer != NULL) {
        return peer;
    }
    return peers_at(conn->peers, &conn->remote.addr);
}

static bool note_reason(char last[2][HELLO_REASON_SIZE], enum refusal refusal, const char *reason)
{
    char *same = last[refusal == REFUSAL_BY_PEER];

    if ((refusal != REFUSAL_HELLO && refusal != REFUSAL_BY_PEER) || streq(same, reason)) {
        return false;
    }
    snprintf(same, HELLO_REASON_SIZE, "%s", reason);
    return true;
}

/* Of the peer itself: not of a copy that comes while it is connected, and not what a busy moment is the cause of. Where both refuse each other,
 * this side's reason says more. */
static void remember(struct peer *peer, enum refusal refusal, const char *reason)
{
    bool ours = refusal == REFUSAL_HELLO || refusal == REFUSAL_PROOF;

    if (peer != NULL && peer->active == NULL && (ours || (refusal == REFUSAL_BY_PEER && peer->reason[0][0] == '\0'))) {
        TEXT_COPY(peer->refusal, reason);
    }
}

void peers_tell_refused(struct conn *conn, enum refusal refusal, const struct hello *hello, const char *reason)
{
    struct peers *peers = conn->peers;
    struct peer *peer = peer_of(conn);
    struct throttle *told = peer != NULL ? &peer->told[refusal] : &peers->told[refusal];
    int64_t now = (int64_t)peers_now(peers);

    remember(peer, refusal, reason);
    if (note_reason(peer != NULL ? peer->reason : peers->reason, refusal, reason)) {
        *told = (struct throttle){0};
    }
    uint32_t before = throttle_end(told, now, TOLD_EVERY_MS);
    if (peers->handles.closed || !throttle_pass(told, now, 1, TOLD_EVERY_MS)) {
        return;
    }
    const char *name = hello != NULL ? hello->name : "";
    peers->ops.refused(peers->ud, FORMAT_TEMP("%s%s%s", name, name[0] != '\0' ? " at " : "", ENDPOINT_TEXT(&conn->remote)), reason, before == UINT32_MAX ? before : before + 1);
}
