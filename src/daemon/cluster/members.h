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
NODISCARD int members_listen(struct members *members, uint64_t self, const struct config_keys *keys,
                             const struct peers_ops *ops, void *ud);

/* Starts to connect to the members that the table, the store or the node's file names. */
void members_begin(struct members *members);

/* Closes all connections, and then calls `closed` unless that is NULL. */
void members_close(struct members *members, void (*closed)(void *ud), void *ud);

/* Returns the connections, or NULL while the node does not listen. */
struct peers *members_peers(const struct members *members);

/* Opens and closes connections for the table's nodes, if the table has changed since the last call. */
void members_table_changed(struct members *members);

/* Lets members_table_changed() skip a command that affects only VIPs. `changed_before` is table->changed as
 * it was before the command. */
void members_skip_command(struct members *members, const struct command *command, uint64_t changed_before);

/* Fills in the hello by which this node introduces itself. */
void members_make_hello(const struct members *members, struct hello *ret);

/* Returns the id of the data directory that is on record for that node, or 0. */
uint64_t members_identity(const struct members *members, uint64_t id);

/* Records the id of a peer's data directory at the first contact. Returns 0 or a negative errno. Once Raft
 * runs, this does not wait for the disk: Raft then sends nothing to that peer until the record is written. */
NODISCARD int members_pin_identity(struct members *members, uint64_t id, uint64_t identity);

/* Remembers a member that the table does not have yet. */
void members_note_unlisted(struct members *members, uint64_t id);

/* Returns the ids of the members that the table does not have yet. */
const uint64_t *members_unlisted(const struct members *members, size_t *ret_n);

/* Returns whether a connection was refused for a reason that passes by itself in a moment. */
bool members_refusal_passes(const char *reason);

/* Returns why this node and that one refuse each other, or NULL if they do not or the reason will pass. */
const char *members_refusal(const struct members *members, uint64_t id);

/* Returns the slots of the nodes whose connections are in constant use: those of the leader, and those
 * between voters. The other connections are idle until a request or a flow of a service needs them. */
uint64_t members_busy_connections(const struct members *members);

/* Tells the connections which of them are idle. This is needed after each change of the leader. */
void members_update_idle_connections(struct members *members);

/* Returns the slots of the other voters with which this node has no TCP connection. */
uint64_t members_unconnected_voters(const struct members *members);

/* Returns whether no voter has been heard since this node's own link went down at `link_down_ms`, which is 0
 * if the link is up. */
bool members_is_cut_off(const struct members *members, uint64_t link_down_ms);

/* Makes the kernel resolve the MAC addresses of silent members again, if the node to which a heartbeat has
 * just been sent is one of them. `rests` is that heartbeat's flag. */
void members_heartbeat_sent(struct members *members, uint64_t id, bool rests);

#endif
