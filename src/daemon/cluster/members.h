#ifndef VIPD_DAEMON_CLUSTER_MEMBERS_H
#define VIPD_DAEMON_CLUSTER_MEMBERS_H

/* The other members of the cluster: keeps a connection to each, and remembers their addresses on the disk. */

#include "daemon/cluster/credentials.h"
#include "daemon/cluster/fsm.h"
#include "daemon/cluster/raft_node.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"
#include "io/peers/peers.h"

struct members;

struct members_deps
{
    struct storage *storage;
    struct credentials *credentials;
    const struct raft_node *raft;
    const struct fsm *fsm;
};

struct members *members_new(const struct context *context, const struct members_deps *deps);
void members_free(struct members *members);

/* Listens for TCP connections of other nodes, as the node with the id `self`. Returns 0 or a negative errno.
 */
[[nodiscard]] int members_listen(struct members *members, uint64_t self, const struct config_keys *keys,
                                 const struct peers_ops *ops, void *ud);

/*
 * Starts to connect to the members that are listed in the cluster table, in the data directory or in the
 * node's configuration file.
 */
void members_begin(struct members *members);

/* Closes all connections, and then calls `closed` unless that is NULL. */
void members_close(struct members *members, void (*closed)(void *ud), void *ud);

/* Returns the connections, or NULL while the node does not listen. */
struct peers *members_peers(const struct members *members);

/* Opens and closes connections for the table's nodes, if the table has changed since the last call. */
void members_table_changed(struct members *members);

/*
 * Marks the table as already handled if `command` affects only VIPs, so that the next
 * members_table_changed() has nothing to do. `changed_before` is table->changed as it was before the
 * command.
 */
void members_skip_command(struct members *members, const struct command *command, uint64_t changed_before);

/* Fills in the hello message, by which this node identifies itself on a new connection. */
void members_make_hello(const struct members *members, struct hello *ret);

/* Finds the address and port of another member, in the table or else in the data directory. Returns whether
 * they are known. */
bool members_get_endpoint(const struct members *members, uint64_t id, struct endpoint *ret);

/* Returns the random id of that node's data directory, as members_pin_identity() has recorded it, or 0. */
uint64_t members_get_data_directory_id(const struct members *members, uint64_t id);

/* Records the id of a peer's data directory at the first contact. Returns 0 or a negative errno. Once Raft
 * runs, this does not wait for the disk: Raft then sends nothing to that peer until the record is written. */
[[nodiscard]] int members_pin_identity(struct members *members, uint64_t id, uint64_t identity);

/* Records the id of a cluster member that is not yet listed in this node's copy of the table. */
void members_note_unlisted(struct members *members, uint64_t id);

/* Returns the node ids that members_note_unlisted() has recorded. */
const uint64_t *members_unlisted(const struct members *members, size_t *ret_n);

/* Returns whether `reason`, for which a connection was refused, is a temporary state during a node's join. */
bool members_is_refusal_temporary(const char *reason);

/*
 * Returns why connections between this node and the given node are refused, by either side. Returns NULL if
 * they are not refused, or only for a temporary reason.
 */
const char *members_get_refusal_reason(const struct members *members, uint64_t id);

/*
 * Returns a bit mask of the node slots whose connections are in constant use: connections to or from the
 * leader, and connections between voters. The other connections are idle until a request or a flow of a
 * service needs them.
 */
uint64_t members_busy_connections(const struct members *members);

/* Marks each connection outside members_busy_connections() as idle. Call it after each change of leader. */
void members_update_idle_connections(struct members *members);

/* Returns a bit mask of the node slots of the voters to which this node has no TCP connection. */
uint64_t members_unconnected_voters(const struct members *members);

/* Returns when the node's last datagram was read, on the clock of daemon_now_ms(). */
uint64_t members_get_heard_at_ms(const struct members *members, uint64_t id);

/*
 * Returns whether this node's cluster interface is down and no other voter's message has arrived since.
 * `link_down_ms` is when the interface went down, or 0 if it is up.
 */
bool members_is_cut_off(const struct members *members, uint64_t link_down_ms);

/*
 * Call this after sending a heartbeat to node `id`. If nothing has arrived from that node for several
 * intervals, the kernel is made to resolve the MAC addresses of all such members again. `rests` says that
 * this node is idle and sends its heartbeats less often.
 */
void members_heartbeat_sent(struct members *members, uint64_t id, bool rests);

#endif
