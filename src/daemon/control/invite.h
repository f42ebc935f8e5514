#ifndef VIPD_DAEMON_CONTROL_INVITE_H
#define VIPD_DAEMON_CONTROL_INVITE_H

/* Creates invitations (wire/invitation.h), and serves the hosts that come with one.
 *
 * Such a host may ask any member to "join". The member has it added as `vipctl node add` would, and replies
 * with the cluster's key and some members. A host that repeats its request because it missed the reply gets
 * that reply again. A refusal never contains the key. */

#include "daemon/cluster/credentials.h"
#include "daemon/cluster/keys.h"
#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "daemon/control/call.h"

struct invites;

struct invites_deps
{
    const struct credentials *credentials;
    const struct members *members;
    const struct keys *keys;
    struct calls *calls;
};

struct invites *invites_new(const struct context *context, const struct invites_deps *deps);
void invites_free(struct invites *invites);

/* Answers the operation "invite" with a new invitation that this node has signed. */
void invites_create(struct invites *invites, struct call *call);

/*
 * Handles the join request of a host whose invitation is valid until `until_s`. Returns the "node.add"
 * request for that host, which the caller must start, or NULL if the host has been answered already.
 */
struct call *invites_handle_join_request(struct invites *invites, uint64_t guest, const struct addr *from,
                                         uint64_t until_s, const void *data, size_t len);

/* Answers the joining host for which `call` was created. `frame` is the leader's reply to "node.add". */
void invites_answer_joining_host(struct invites *invites, const struct call *call, const void *frame,
                                 size_t len);

#endif
