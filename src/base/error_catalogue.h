/* X(NAME, word, exit code) lists the causes of errors. The first cause of each exit code is the general one,
 * for errors that have no more specific cause. */
/* clang-format off */
/** The command failed, and no more specific cause applies. */
X(ERROR_FAILED, "failed", 1)
/** vipctl or the daemon ran out of memory. */
X(ERROR_OUT_OF_MEMORY, "out-of-memory", 1)
/** No daemon is listening on the control socket. */
X(ERROR_NO_DAEMON, "no-daemon", 1)
/** The user does not have permission to run this command. */
X(ERROR_NOT_ALLOWED, "not-allowed", 1)
/** The connection to the daemon failed. */
X(ERROR_CONNECTION_LOST, "connection-lost", 1)
/** A reply is not in a protocol version that this program supports. */
X(ERROR_PROTOCOL_MISMATCH, "protocol-mismatch", 1)
/** The request or its reply exceeds a size limit. */
X(ERROR_TOO_LARGE, "too-large", 1)
/** The change would exceed a [limit](limits.md) of the cluster. */
X(ERROR_LIMIT_REACHED, "limit-reached", 1)
/** The feature needs a newer [data format](../operate/upgrading.md#before-you-start). Upgrade every node
 * first. */
X(ERROR_NEEDS_NEWER_FORMAT, "needs-newer-format", 1)
/** The daemon or the web server cannot accept the request now. Try again. */
X(ERROR_BUSY, "busy", 1)
/** A file or directory cannot be read or written. */
X(ERROR_FILE_ERROR, "file-error", 1)
/** A program or user account that the command needs is missing. */
X(ERROR_NOT_INSTALLED, "not-installed", 1)
/** The daemon or the web server could not be started. */
X(ERROR_START_FAILED, "start-failed", 1)
/** This host has no address that other hosts can reach. */
X(ERROR_NO_HOST_ADDRESS, "no-host-address", 1)
/** The join token has expired or is no longer valid. Create one with `vipctl invite`. */
X(ERROR_INVALID_TOKEN, "invalid-token", 1)
/** The node that must handle the request is unreachable. */
X(ERROR_NODE_UNREACHABLE, "node-unreachable", 1)
/** The confirmation prompt was declined, so nothing was changed. */
X(ERROR_NOT_CONFIRMED, "not-confirmed", 1)
/** The test notification was not delivered. */
X(ERROR_NOT_DELIVERED, "not-delivered", 1)
/** The command failed after it had changed some objects. The key `done` lists them. */
X(ERROR_PARTLY_DONE, "partly-done", 1)
/** The web server needs a valid user name and password. */
X(ERROR_PASSWORD_REQUIRED, "password-required", 1)

/** The command line or the request is not valid. */
X(ERROR_INVALID_ARGUMENT, "invalid-argument", 2)
/** vipctl has no such command. */
X(ERROR_UNKNOWN_COMMAND, "unknown-command", 2)
/** Two options contradict each other, or give two files or targets where only one is allowed. */
X(ERROR_CONFLICTING_OPTIONS, "conflicting-options", 2)
/** A name or value has more than one possible meaning. */
X(ERROR_AMBIGUOUS, "ambiguous", 2)
/** The command names no attribute or setting to change. */
X(ERROR_NOTHING_TO_CHANGE, "nothing-to-change", 2)
/** The document or the imported file contains an error. */
X(ERROR_INVALID_DOCUMENT, "invalid-document", 2)
/** The daemon is too old for this request. Upgrade it first. */
X(ERROR_UNKNOWN_OPERATION, "unknown-operation", 2)
/** The role of the node does not allow this: a witness holds no VIP, and only a voter can lead. */
X(ERROR_WRONG_ROLE, "wrong-role", 2)
/** The join token is incomplete, or is not a join token. */
X(ERROR_MALFORMED_TOKEN, "malformed-token", 2)

/** The change was refused as unsafe, and no more specific cause applies. */
X(ERROR_UNSAFE, "unsafe", 3)
/** No node has a suitable interface for the VIP, or has an interface that it tracks. */
X(ERROR_NO_INTERFACE, "no-interface", 3)
/** The address is the gateway of a node. */
X(ERROR_IS_GATEWAY, "is-gateway", 3)
/** The VIP cannot be announced with BGP as requested. */
X(ERROR_BGP_NOT_USABLE, "bgp-not-usable", 3)
/** A serving VIP would get a unit that root has permitted on none of its nodes. */
X(ERROR_UNIT_NOT_PERMITTED, "unit-not-permitted", 3)
/** A serving VIP would get a hook or an attach program that none of its nodes has in `hooks-dir`. */
X(ERROR_PROGRAM_NOT_INSTALLED, "program-not-installed", 3)
/** The change would leave the service without a usable backend. */
X(ERROR_LAST_BACKEND, "last-backend", 3)
/** No node, or no other node, can hold the VIP now. */
X(ERROR_NO_ELIGIBLE_NODE, "no-eligible-node", 3)
/** The named node cannot hold the VIP or become the leader now. */
X(ERROR_NODE_NOT_ELIGIBLE, "node-not-eligible", 3)
/** The VIP is disabled. */
X(ERROR_VIP_DISABLED, "vip-disabled", 3)
/** The change was refused because it could not be undone later: the current configuration is too large to
 * keep as a revision. `--force` makes the change anyway. */
X(ERROR_NO_ROLLBACK, "no-rollback", 3)
/** It is not known whether the maintenance command on a node has exited. */
X(ERROR_COMMAND_RESULT_UNKNOWN, "command-result-unknown", 3)
/** The cluster has a problem, so the maintenance was not started. */
X(ERROR_CLUSTER_UNHEALTHY, "cluster-unhealthy", 3)
/** The daemon must be stopped first. */
X(ERROR_DAEMON_RUNNING, "daemon-running", 3)
/** The takeover was refused because the other node may be running, or may have taken over. */
X(ERROR_PEER_ALIVE, "peer-alive", 3)
/** The HTTP request has a host name that the web server does not accept. */
X(ERROR_WRONG_HOST, "wrong-host", 3)

/** The cluster has no leader, usually because it has no quorum. Nothing was changed. */
X(ERROR_NO_QUORUM, "no-quorum", 4)
/** The cluster has a leader, but this node cannot reach it. */
X(ERROR_LEADER_UNREACHABLE, "leader-unreachable", 4)
/** This node is still joining a cluster, or has just been removed from it. */
X(ERROR_NOT_A_MEMBER, "not-a-member", 4)

/** No reply arrived in time, or the operation did not finish in time. */
X(ERROR_TIMEOUT, "timeout", 5)
/** The reply was lost, so the change may or may not have been made. */
X(ERROR_OUTCOME_UNKNOWN, "outcome-unknown", 5)
/** The change was committed, but is not known to be in effect yet. */
X(ERROR_NOT_IN_EFFECT, "not-in-effect", 5)
/** The change was committed, and has been rolled back because it did harm. */
X(ERROR_UNDONE, "undone", 5)
/** The daemon was too busy to start the request. Nothing was changed. */
X(ERROR_OVERLOADED, "overloaded", 5)

/** The named object, file or path does not exist. */
X(ERROR_NOT_FOUND, "not-found", 6)
/** The cluster no longer keeps the document of that revision. */
X(ERROR_REVISION_NOT_KEPT, "revision-not-kept", 6)
/** No maintenance is in progress. */
X(ERROR_NO_MAINTENANCE, "no-maintenance", 6)

/** The change conflicts with the state of the cluster, and no more specific cause applies. */
X(ERROR_CONFLICT, "conflict", 7)
/** Another object already has that name. */
X(ERROR_NAME_IN_USE, "name-in-use", 7)
/** The IP address, the address and port, or the virtual MAC address is already in use. */
X(ERROR_ADDRESS_IN_USE, "address-in-use", 7)
/** The object cannot be deleted because another object uses it. */
X(ERROR_STILL_IN_USE, "still-in-use", 7)
/** The cluster configuration is no longer at the expected revision. */
X(ERROR_REVISION_CHANGED, "revision-changed", 7)
/** The object is not in the state that the request expected. */
X(ERROR_CHANGED_MEANWHILE, "changed-meanwhile", 7)
/** A maintenance is already in progress. */
X(ERROR_MAINTENANCE_RUNNING, "maintenance-running", 7)
/** This host has the configuration or the data of a node. */
X(ERROR_ALREADY_A_NODE, "already-a-node", 7)
/** The file already exists, and vipctl does not overwrite it. */
X(ERROR_FILE_EXISTS, "file-exists", 7)
