/* The calls of the client library: one request, a list of many pages, and events as they come. */

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>

#include "client/client_private.h"
#include "table/author.h"

#define LAST_TRY_RESERVE_MS 1000u

static const struct vipd_options NO_OPTIONS;

int vipd_client_open(const char *socket, struct vipd_client **ret)
{
    const char *path = socket != NULL ? socket : VIPD_SOCKET_DEFAULT;
    struct vipd_client *client = calloc(1, sizeof *client);

    if (client == NULL) {
        return -ENOMEM;
    }
    client->fd = -1;
    client->at.sun_family = AF_UNIX;
    int r = strlen(path) >= sizeof client->at.sun_path ? -ENAMETOOLONG : 0;
    if (r == 0) {
        strcpy(client->at.sun_path, path);
        r = exchange_connect(client);
    }
    if (r < 0) {
        free(client);
        return r;
    }
    *ret = client;
    return 0;
}

void vipd_client_close(struct vipd_client *client)
{
    if (client != NULL) {
        exchange_close(client);
        free(client);
    }
}

/* ----------------------------------------------------------------------------------------------------------- calls */

/* A new operation that is not named here costs one more exchange, and is called unknown when its answer is lost. */
static bool only_reads(const char *op)
{
    static const char *const reads[] = { "status", "leader", "settings", "explain", "plan", "diff", "export", "revisions", "history",
                                         "events", "daemon", "doctor", "metrics", "version", "wait", "list", "show", "own" };
    const char *word = strrchr(op, '.') != NULL ? strrchr(op, '.') + 1 : op;

    FOR_ALL(read, reads) {
        if (streq(*read, word)) {
            return true;
        }
    }
    return false;
}

/* The session in the upper bits is random, and a new one once the numbers below are used up. */
static int next_id(struct vipd_client *client, uint64_t *ret)
{
    while (client->id >> CONTROL_SERIAL_BITS == 0 || (client->id & CONTROL_SERIAL_MAX) == CONTROL_SERIAL_MAX) {
        uint64_t id;
        if (getrandom(&id, sizeof id, 0) == (ssize_t)sizeof id) {
            client->id = id & ~(uint64_t)CONTROL_SERIAL_MAX;
        } else if (errno != EINTR) {
            return -errno;
        }
    }
    *ret = ++client->id;
    return 0;
}

/* Returns the name of the user who has started this program with sudo, or NULL. */
static const char *find_sudo_user(void)
{
    const char *user = secure_getenv("SUDO_USER");

    if (user == NULL || !author_is_valid_user(user) || streq(user, "root")) {
        return NULL;
    }
    return user;
}

static int fill_request(struct vipd_client *client, const char *op, const struct vipd_args *args, const struct vipd_options *options,
                        struct control_request *ret)
{
    uint64_t id = 0;

    if (op[0] == '\0' || strlen(op) >= CONTROL_OP_SIZE) {
        return -EINVAL;
    }
    if (args != NULL && value_failed(&args->arena)) {
        return -ENOMEM;
    }
    int r = next_id(client, &id);
    *ret = (struct control_request){ .id = id, .args = args == NULL ? NULL : args->root, .force = options->force,
                                     .dry_run = options->dry_run, .sudo_user = find_sudo_user() };
    strcpy(ret->op, op);
    return r;
}

static uint32_t timeout_of(const struct vipd_options *options)
{
    if (options->timeout_ms > 0) {
        return MIN(options->timeout_ms, VIPD_TIMEOUT_MAX_MS);
    }
    return options->wait ? VIPD_WAIT_TIMEOUT_MS : VIPD_TIMEOUT_MS;
}

static int call(struct vipd_client *client, const char *op, const struct vipd_args *args,
                const struct vipd_options *options, struct vipd_reply *reply)
{
    struct control_request request;
    uint32_t timeout_ms = timeout_of(options);
    uint64_t now_ms = exchange_now_ms();
    bool patient = options->wait || options->timeout_ms > 0;
    struct asking asking = { .client = client, .reply = reply, .deadline_ms = now_ms + timeout_ms,
                             .retry_ms = now_ms + (patient ? timeout_ms : VIPD_RETRY_MS),
                             .persistent = options->wait, .changes = !options->dry_run && !only_reads(op) };
    int r = fill_request(client, op, args, options, &request);

    if (r < 0) {
        return r;
    }
    /* What the daemon may take: less than we wait, so that its answer, which tells why, still comes in time. A dry run gets
     * as long as its change. */
    if (patient && asking.changes) {
        /* A last try that the deadline cuts short would turn a certain refusal into an unknown outcome. */
        asking.retry_ms -= MIN(timeout_ms / 4, LAST_TRY_RESERVE_MS);
    }
    bool is_quick = only_reads(op) && strcmp(op, "diff") != 0; /* Documents are parsed one after the other. */
    request.timeout_ms = patient || !is_quick ? timeout_ms - timeout_ms / 8 : VIPD_RETRY_MS;
    r = ask(&asking, &request);
    if (r != 0 || options->dry_run || reply->reply.code != CONTROL_DONE) {
        return r;
    }
    if (options->wait) {
        return wait_until_real(&asking, timeout_ms, options->timeout_ms == 0);
    }
    if (options->timeout_ms == 0) {
        timeout_ms = VIPD_WAIT_TIMEOUT_MS;
        asking.deadline_ms = now_ms + timeout_ms;
    }
    return wait_if_guarded(&asking, timeout_ms);
}

static struct vipd_reply *reply_new(void)
{
    struct vipd_reply *reply = calloc(1, sizeof *reply);

    if (reply != NULL) {
        value_arena_init(&reply->arena, CONTROL_LIST_ARENA_MAX);
    }
    return reply;
}

/* The end of a call, with its result. */
static int hand_over(int r, struct vipd_reply *reply, struct vipd_reply **ret)
{
    if (r < 0) {
        vipd_reply_free(reply);
        return r;
    }
    *ret = reply;
    return 0;
}

int vipd_call(struct vipd_client *client, const char *op, const struct vipd_args *args,
              const struct vipd_options *options, struct vipd_reply **ret)
{
    struct vipd_reply *reply = reply_new();

    if (reply == NULL) {
        return -ENOMEM;
    }
    int err = call(client, op, args, options != NULL ? options : &NO_OPTIONS, reply);
    return hand_over(err, reply, ret);
}

/* ----------------------------------------------------------------------------------------------------------- lists */

/* Arguments of the request for the next page: those of the caller, and what the last page said. */
static const struct value *page_args(struct value_arena *arena, const struct vipd_args *args, const struct value *next,
                                     uint32_t max)
{
    struct value *all = value_map(arena);
    const struct value *parts[] = { args == NULL ? NULL : args->root, next };

    FOR_FIRST(part, parts, 2) {
        FOR_ITEMS(item, *part) {
            struct value *copy = value_nil(arena);
            if (copy != NULL) {
                *copy = *item;
                copy->next = NULL;
            }
            value_put(arena, all, item->key, copy);
        }
    }
    if (max > 0) {
        value_put_uint(arena, all, "max", max);
    }
    return all;
}

/* Moves the rows of a page to the end of the list, or, when pages go back in time, to its start. */
static void take_rows(struct value *list, const struct value *rows, bool backwards)
{
    if (!value_is(rows, VALUE_ARRAY) || rows->n == 0) {
        return;
    }
    if (list->n == 0) {
        list->items.first = rows->items.first;
        list->items.last = rows->items.last;
    } else if (backwards) {
        rows->items.last->next = list->items.first;
        list->items.first = rows->items.first;
    } else {
        list->items.last->next = rows->items.first;
        list->items.last = rows->items.last;
    }
    list->n += rows->n;
}

static int list_pages(struct vipd_client *client, const char *op, const struct vipd_args *args,
                      const struct vipd_options *options, uint32_t limit, struct vipd_reply *reply)
{
    struct value *list = value_array(&reply->arena);
    const struct value *next = NULL;
    bool local = false;

    if (list == NULL) {
        return -ENOMEM;
    }
    do {
        struct vipd_args page = { .root = NULL };
        value_arena_init(&page.arena, CONTROL_REQUEST_ARENA_MAX);
        page.root = (struct value *)page_args(&page.arena, args, next, limit > 0 ? limit - list->n : 0);
        bool backwards = value_get(next, "before") != NULL;
        int r = call(client, op, &page, options, reply);
        value_arena_close(&page.arena);
        if (r < 0 || reply->reply.code != CONTROL_DONE) {
            return r;
        }
        take_rows(list, value_get(reply->reply.result, "rows"), backwards);
        next = value_get(reply->reply.result, "next");
        local |= reply->reply.local;
        reply->missed = value_get_uint(reply->reply.result, "missed", 0);
    } while (next != NULL && (limit == 0 || list->n < limit));
    reply->reply.result = list;
    reply->reply.local = local;
    return 0;
}

int vipd_list(struct vipd_client *client, const char *op, const struct vipd_args *args,
              const struct vipd_options *options, uint32_t limit, struct vipd_reply **ret)
{
    struct vipd_reply *reply = reply_new();

    if (reply == NULL) {
        return -ENOMEM;
    }
    int err = list_pages(client, op, args, options != NULL ? options : &NO_OPTIONS, limit, reply);
    return hand_over(err, reply, ret);
}

/* ---------------------------------------------------------------------------------------------------------- events */

#define EVENTS_TURN_MS 2000 /* what the daemon waits at most */

static int ask_events(struct vipd_client *client, const struct vipd_args *args, const struct vipd_position *position,
                      uint32_t newest, struct vipd_reply *reply)
{
    struct vipd_args all = { .root = NULL };
    struct control_request request;
    struct asking asking = { .client = client, .reply = reply,
                             .deadline_ms = exchange_now_ms() + EVENTS_TURN_MS + VIPD_TIMEOUT_MS };

    value_arena_init(&all.arena, CONTROL_REQUEST_ARENA_MAX);
    if (position->begun) {
        struct value *at = value_row(&all.arena, "cluster %ju, number %ju", position->cluster, position->number);
        all.root = (struct value *)page_args(&all.arena, args, value_row(&all.arena, "position %p", at), 0);
    } else {
        all.root = (struct value *)page_args(&all.arena, args, NULL, MAX(newest, 1));
    }
    int r = fill_request(client, "events", &all, &NO_OPTIONS, &request);
    request.timeout_ms = EVENTS_TURN_MS;
    if (r == 0) {
        r = ask(&asking, &request);
    }
    value_arena_close(&all.arena);
    return r;
}

int vipd_events(struct vipd_client *client, const struct vipd_args *args, struct vipd_position *position,
                uint32_t newest, struct vipd_reply **ret)
{
    struct vipd_reply *reply = reply_new();

    if (reply == NULL) {
        return -ENOMEM;
    }
    int r = ask_events(client, args, position, newest, reply);
    const struct value *at = value_get(reply->reply.result, "position");
    if (r == 0 && reply->reply.code == CONTROL_DONE && !value_is(at, VALUE_MAP)) {
        r = -EPROTO;
    }
    if (r >= 0 && reply->reply.code == CONTROL_DONE) {
        struct value *rows = (struct value *)value_get(reply->reply.result, "rows");
        if (!position->begun && newest == 0 && value_is(rows, VALUE_ARRAY)) {
            rows->items.first = rows->items.last = NULL;
            rows->n = 0;
        }
        *position = (struct vipd_position){ .cluster = value_get_uint(at, "cluster", 0),
                                            .number = value_get_uint(at, "number", 0), .begun = true };
    }
    return hand_over(r, reply, ret);
}
