/* `wait`: a change that was committed is followed until it is real. */

#include <errno.h>
#include <stdlib.h>

#include "client/client_private.h"

#define WAIT_TURN_MS 3000 /* for one answer to "wait", which takes about a second */

/* The arguments of "wait": what the change's reply named, and its index. */
static const struct value *wait_args(struct vipd_reply *reply, const struct value *named)
{
    struct value *args = value_map(&reply->arena);

    value_put_uint(&reply->arena, args, "index", reply->reply.index);
    for (const struct value *item = value_first(named); item != NULL; item = item->next) {
        struct value *copy = value_nil(&reply->arena);
        if (copy != NULL) {
            *copy = *item;
            copy->next = NULL;
        }
        value_put(&reply->arena, args, item->key, copy);
    }
    return args;
}

/* It is real: the result of the change with what the last "wait" told of it. */
static void wait_over(struct vipd_reply *reply, const struct vipd_reply *turn, uint64_t index, bool changed)
{
    const struct value *first = reply->reply.result;
    struct value *result = value_map(&reply->arena);
    const void *body;
    void *frame;
    size_t len;

    /* Through bytes, because the turn's values live in another arena. */
    const struct value *told = NULL;
    if (control_reply_encode(&turn->reply, &frame, &len) == 0) {
        struct control_reply copy;
        body = (const char *)frame + CONTROL_FRAME_SIZE;
        if (control_reply_decode(&reply->arena, body, len - CONTROL_FRAME_SIZE, &copy) == 0) {
            told = copy.result;
        }
        free(frame);
    }

    value_put_bool(&reply->arena, result, "changed", changed);
    for (const struct value *item = value_first(first); item != NULL; item = item->next) {
        struct value *own = value_nil(&reply->arena);
        bool kept = !streq(item->key, "changed") && !streq(item->key, "wait") && value_get(told, item->key) == NULL;

        if (own != NULL && kept) {
            *own = *item;
            own->next = NULL;
            value_put(&reply->arena, result, item->key, own);
        }
    }
    for (const struct value *item = value_first(told); item != NULL;) {
        const struct value *next = item->next;
        struct value *own = value_nil(&reply->arena);
        if (own != NULL) {
            *own = *item;
            own->next = NULL;
            value_put(&reply->arena, result, item->key, own);
        }
        item = next;
    }
    reply->reply = (struct control_reply){ .code = CONTROL_DONE, .index = index, .result = result };
}

/* Returns the daemon's hint as a string of the reply, or `otherwise` if the daemon has given none. */
static const char *keep_hint(struct vipd_reply *reply, const char *hint, const char *otherwise)
{
    return hint[0] != '\0' ? value_as_string(value_string(&reply->arena, hint), otherwise) : otherwise;
}

static void wait_failed(struct vipd_reply *reply, const char *why, const char *hint, uint32_t timeout_ms)
{
    char text[512];

    TEXT_PRINT(text, "committed, but not in effect after %u.%u s: %s", timeout_ms / 1000,
             timeout_ms % 1000 / 100, why);
    ask_say(reply, ERROR_NOT_IN_EFFECT,
            keep_hint(reply, hint, "the cluster keeps working on the change; vipctl status and vipctl explain show the progress"), text);
}

static void wait_given_up(struct vipd_reply *reply, const char *cause, const char *why, const char *hint)
{
    char text[512];

    if (streq(cause, "undone")) {
        TEXT_PRINT(text, "the change was undone, because %s", why);
        ask_say(reply, ERROR_UNDONE, keep_hint(reply, hint, NULL), text);
    } else if (streq(cause, "not-served")) {
        TEXT_PRINT(text, "committed, but now %s", why);
        ask_say(reply, ERROR_NOT_IN_EFFECT, keep_hint(reply, hint, "the change stays in force until you reverse it"), text);
    } else {
        TEXT_PRINT(text, "committed, but it could not be carried out: %s", why);
        ask_say(reply, ERROR_NOT_IN_EFFECT, "vipctl doctor on that node shows the error; to try again, run vipctl vip move VIP --to NODE", text);
    }
}

static void wait_gone(struct vipd_reply *reply)
{
    char text[128];

    TEXT_PRINT(text, "committed, but it is not known whether the change is in effect: the local daemon has been down for %d s", ASK_GONE_S);
    ask_say(reply, ERROR_NOT_IN_EFFECT, "run vipctl status on another node; on this node, journalctl -u vipd shows why the daemon exited", text);
}

/* One turn of "wait"; 1 when it is over. */
static int wait_turn(const struct asking *asking, const struct value *args, struct vipd_reply *turn)
{
    uint64_t now_ms = exchange_now_ms();
    uint64_t left_ms = asking->deadline_ms > now_ms ? asking->deadline_ms - now_ms : 0;
    uint32_t turn_ms = (uint32_t)MIN(left_ms, WAIT_TURN_MS);
    /* Half of it, so that the last answer, which tells why, still comes in time. */
    struct control_request request = { .op = "wait", .args = args, .timeout_ms = turn_ms / 2 + 1 };
    struct asking asking_turn = *asking;

    asking_turn.reply = turn;
    asking_turn.persistent = true;
    asking_turn.changes = false;
    asking_turn.deadline_ms = now_ms + turn_ms;
    asking_turn.retry_ms = 0; /* the caller's loop repeats */
    int r = ask(&asking_turn, &request);
    if (r < 0) {
        return r;
    }
    /* A daemon that exits because its node was removed reports that result together with an error. */
    return value_get_bool(turn->reply.result, "settled", false);
}

static const char *why_not(const struct vipd_reply *turn)
{
    const char *why = value_get_string(turn->reply.result, "why", turn->reply.error);

    return why != NULL ? why : "unknown";
}

void vipd_client_on_wait(struct vipd_client *client, void (*function)(void *ud, const struct vipd_value *state), void *ud)
{
    client->on_wait = function;
    client->on_wait_ud = ud;
}

static int wait_for(struct asking *asking, const struct value *named, uint32_t timeout_ms, bool is_default_timeout)
{
    struct vipd_reply *reply = asking->reply;
    bool changed = value_get_bool(reply->reply.result, "changed", true);
    uint64_t index = reply->reply.index;
    char why[400] = "the daemon did not answer";
    char hint[400] = "";
    bool told = false; /* `why` is what a node that knows has said */

    const struct value *args = wait_args(reply, named);
    while (!value_failed(&reply->arena)) {
        struct vipd_reply turn = { .reply = { .code = CONTROL_FAILED } };
        value_arena_init(&turn.arena, CONTROL_REQUEST_ARENA_MAX);
        int r = wait_turn(asking, args, &turn);
        if (r >= 0 && turn.reply.code == CONTROL_DONE && asking->client->on_wait != NULL) {
            asking->client->on_wait(asking->client->on_wait_ud, vipd_reply_result(&turn));
        }
        if (r == 1) {
            wait_over(reply, &turn, index, changed);
        } else if (r == 0 && (turn.reply.code == CONTROL_DONE || !told)) {
            told = turn.reply.code == CONTROL_DONE;
            TEXT_COPY(why, why_not(&turn));
            TEXT_COPY(hint, value_get_string(turn.reply.result, "hint", ""));
        }
        bool is_pending = r == 0 && turn.reply.code == CONTROL_DONE;
        uint64_t drain_ms = is_pending ? value_get_uint(turn.reply.result, "drain_timeout_ms", 0) : 0;
        if (is_default_timeout && drain_ms > 0) {
            is_default_timeout = false;
            asking->deadline_ms += drain_ms;
            timeout_ms += (uint32_t)drain_ms;
        }
        bool refused = r == 0 && turn.reply.code != CONTROL_DONE && turn.reply.code != CONTROL_NO_QUORUM &&
                       turn.reply.code != CONTROL_TIMEOUT && turn.reply.code != CONTROL_FAILED;
        bool is_given_up = r == 0 && turn.reply.code == CONTROL_DONE && value_get_bool(turn.reply.result, "given_up", false);
        if (is_given_up) {
            wait_given_up(reply, value_get_string(turn.reply.result, "cause", ""), why, hint);
        }
        value_arena_close(&turn.arena);
        if (is_given_up) {
            return 0;
        }
        if (r < 0 && exchange_is_gone(asking->client)) {
            wait_gone(reply);
            return 0;
        }
        if (r != 0) {
            return MIN(r, 0);
        }
        if (refused || exchange_now_ms() + ASK_PAUSE_MS >= asking->deadline_ms) {
            wait_failed(reply, why, hint, timeout_ms);
            return 0;
        }
        exchange_pause(ASK_PAUSE_MS); /* an answerer that is settled at once never, or a refusal at once, must not spin */
    }
    return -ENOMEM;
}

int wait_until_real(struct asking *asking, uint32_t timeout_ms, bool is_default_timeout)
{
    const struct value *named = value_get(asking->reply->reply.result, "wait");

    return named != NULL ? wait_for(asking, named, timeout_ms, is_default_timeout) : 0;
}

int wait_if_guarded(struct asking *asking, uint32_t timeout_ms)
{
    struct vipd_reply *reply = asking->reply;

    if (!value_get_bool(value_get(reply->reply.result, "wait"), "guarded", false)) {
        return 0;
    }
    return wait_for(asking, value_row(&reply->arena, "until %s, guarded %d", "guard", true), timeout_ms, false);
}
