#ifndef VIPD_DAEMON_CONTROL_REQUESTS_H
#define VIPD_DAEMON_CONTROL_REQUESTS_H

/*
 * Serves clients' requests from the control socket and from other nodes (docs/design/control-protocol.md).
 *
 * A request in progress is called a call (struct call). This module decides which node answers a call,
 * resumes the calls that are waiting, and owns the other modules of control/ that work on calls.
 */

#include "daemon/cluster/bootstrap.h"
#include "daemon/cluster/credentials.h"
#include "daemon/cluster/fsm.h"
#include "daemon/cluster/keys.h"
#include "daemon/cluster/members.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/context.h"
#include "daemon/notify/notifications.h"
#include "daemon/uptime/uptime_reports.h"
#include "daemon/view/view.h"
#include "daemon/pair/arbiter.h"
#include "daemon/pair/presence.h"
#include "daemon/ports/port_watch.h"
#include "daemon/services/backends_report.h"
#include "daemon/vip/addresses.h"

struct requests;

struct requests_deps
{
    const struct credentials *credentials;
    struct raft_node *raft;
    struct fsm *fsm;
    const struct members *members;
    struct keys *keys;
    const struct bootstrap *bootstrap;
    struct addresses *addresses;
    struct backends_report *backends_report;
    struct presence *presence;
    struct arbiter *arbiter;
    struct port_watch *port_watch;
    struct view_source *view;
    struct notifications *notifications;
    struct uptime_reports *uptime_reports;
};

struct requests *requests_new(const struct context *context, const struct requests_deps *deps);
void requests_free(struct requests *requests);

/*
 * Opens the control socket. While the node has no id, every request is only answered with what the node is
 * waiting for. Returns 0, or a negative errno that has been logged.
 */
[[nodiscard]] int requests_listen(struct requests *requests);

/* Closes the control socket. */
void requests_stop_listening(struct requests *requests);

/* Closes the control socket, and ends all calls without an answer. */
void requests_close(struct requests *requests);

/* Schedules a check of all waiting requests for the event loop's next iteration. */
void requests_poll(struct requests *requests);

/* Starts a call for a request that another node has forwarded. */
void requests_handle_forwarded(struct requests *requests, uint64_t from, const void *data, size_t len);

/*
 * Starts to process the join request of a host with an invitation. The arguments are as in peers_ops.guest.
 */
void requests_handle_join_request(struct requests *requests, uint64_t guest, const struct addr *from,
                                  uint64_t until_s, const void *data, size_t len);

/* Passes another node's reply on to the client whose call was forwarded to it. */
void requests_reply_received(struct requests *requests, uint64_t from, const void *data, size_t len);

/* Ends or repeats the calls that were forwarded to a node whose connection is lost. */
void requests_peer_disconnected(struct requests *requests, uint64_t id);

/* Ends or repeats the calls that depended on the previous leader. */
void requests_leader_changed(struct requests *requests);

/*
 * Records the log index at which the command of the request with this token was appended. The index is 0 if
 * Raft rejected the command.
 */
void requests_record_proposal_index(struct requests *requests, uint64_t token, uint64_t index);

/*
 * Executes ACT_REPLY: answers a change request that the ownership state machine has decided without a log
 * entry.
 */
void requests_answer_without_log_entry(struct requests *requests, uint64_t token,
                                       const struct outcome *outcome);

/*
 * Answers the request whose command was appended at `index`, now that this entry is applied. `request` is
 * the request id in the applied command; if it differs, another leader has replaced the entry, and the
 * request is tried again.
 */
void requests_answer_applied_entry(struct requests *requests, uint64_t index, uint64_t request,
                                   const struct outcome *outcome);

/* Continues the calls that wait for a read round up to `round`. */
void requests_round_confirmed(struct requests *requests, uint64_t round);

/*
 * Answers the clients that wait for this node's own removal from the cluster. The leader cannot confirm the
 * removal to them, because it no longer communicates with this node.
 */
void requests_node_removed(struct requests *requests);

#endif
