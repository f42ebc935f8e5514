#ifndef VIPD_KUBERNETES_CLIENT_DAEMON_H
#define VIPD_KUBERNETES_CLIENT_DAEMON_H

/* Requests to the daemon on this host, through libvipd. Each request has its own connection. */

#include "kubernetes/read/json.h"
#include "vipd/client.h"

#define DAEMON_MESSAGE_SIZE 512

/* A reply with AUTO_REPLY is freed when it goes out of scope. */
#define AUTO_REPLY CLEANUP(daemon_free_reply)

static inline void daemon_free_reply(struct vipd_reply **reply)
{
    vipd_reply_free(*reply);
}

/* Declares `item`, and moves it over the items of an array or map in a reply. */
#define FOR_VALUES(item, container)                                                                          \
    for (const struct vipd_value *item = vipd_first(container); (item) != NULL; (item) = vipd_next(item))

/* Returns the string under `key`, or "". */
static inline const char *daemon_get_text(const struct vipd_value *map, const char *key)
{
    return vipd_text(vipd_get(map, key), "");
}

/* Returns the reply to a request that only reads, or NULL if it has failed. `args` may be NULL. */
struct vipd_reply *daemon_read(const char *op, const json_t *args);

enum daemon_outcome
{
    DAEMON_DONE,
    DAEMON_INVALID,     /* The request makes no sense. */
    DAEMON_NOT_FOUND,   /* It names an object that does not exist. */
    DAEMON_REFUSED,     /* It may succeed after some other change. */
    DAEMON_UNAVAILABLE, /* There is no daemon, no quorum or no answer. */
};

/* Sends a change. Unless it is done, `ret_message` describes why. */
enum daemon_outcome daemon_change(const char *op, const json_t *args, struct vipd_options options,
                                  char ret_message[DAEMON_MESSAGE_SIZE]);

#endif
