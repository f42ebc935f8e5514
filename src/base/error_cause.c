/* Maps each cause of an error to its word and its exit code. */

#include "base/error_cause.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

#define N_CAUSES (sizeof CAUSES / sizeof CAUSES[0])

static const struct
{
    const char *word;
    int exit_code;
} CAUSES[] = {
    /** The command failed, and no more specific cause applies. */
    [ERROR_FAILED] = {"failed", 1},
    /** vipctl or the daemon ran out of memory. */
    [ERROR_OUT_OF_MEMORY] = {"out-of-memory", 1},
    /** No daemon is listening on the control socket. */
    [ERROR_NO_DAEMON] = {"no-daemon", 1},
    /** The user does not have permission to run this command. */
    [ERROR_NOT_ALLOWED] = {"not-allowed", 1},
    /** The connection to the daemon failed. */
    [ERROR_CONNECTION_LOST] = {"connection-lost", 1},
    /** A reply is not in a protocol version that this program supports. */
    [ERROR_PROTOCOL_MISMATCH] = {"protocol-mismatch", 1},
    /** The request or its reply exceeds a size limit. */
    [ERROR_TOO_LARGE] = {"too-large", 1},
    /** The change would exceed a [limit](limits.md) of the cluster. */
    [ERROR_LIMIT_REACHED] = {"limit-reached", 1},
    /** The feature needs a newer [data format](../operate/upgrading.md#before-you-start). Upgrade every node
     * first. */
    [ERROR_NEEDS_NEWER_FORMAT] = {"needs-newer-format", 1},
    /** The daemon or the web server cannot accept the request now. Try again. */
    [ERROR_BUSY] = {"busy", 1},
    /** A file or directory cannot be read or written. */
    [ERROR_FILE_ERROR] = {"file-error", 1},
    /** A program or user account that the command needs is missing. */
    [ERROR_NOT_INSTALLED] = {"not-installed", 1},
    /** The daemon or the web server could not be started. */
    [ERROR_START_FAILED] = {"start-failed", 1},
    /** This host has no address that other hosts can reach. */
    [ERROR_NO_HOST_ADDRESS] = {"no-host-address", 1},
    /** The join token has expired or is no longer valid. Create one with `vipctl invite`. */
    [ERROR_INVALID_TOKEN] = {"invalid-token", 1},
    /** The node that must handle the request is unreachable. */
    [ERROR_NODE_UNREACHABLE] = {"node-unreachable", 1},
    /** The confirmation prompt was declined, so nothing was changed. */
    [ERROR_NOT_CONFIRMED] = {"not-confirmed", 1},
    /** The test notification was not delivered. */
    [ERROR_NOT_DELIVERED] = {"not-delivered", 1},
    /** The command failed after it had changed some objects. The key `done` lists them. */
    [ERROR_PARTLY_DONE] = {"partly-done", 1},
    /** The web server needs a valid user name and password. */
    [ERROR_PASSWORD_REQUIRED] = {"password-required", 1},
    /** The command line or the request is not valid. */
    [ERROR_INVALID_ARGUMENT] = {"invalid-argument", 2},
    /** vipctl has no such command. */
    [ERROR_UNKNOWN_COMMAND] = {"unknown-command", 2},
    /** Two options contradict each other, or give two files or targets where only one is allowed. */
    [ERROR_CONFLICTING_OPTIONS] = {"conflicting-options", 2},
    /** A name or value has more than one possible meaning. */
    [ERROR_AMBIGUOUS] = {"ambiguous", 2},
    /** The command names no attribute or setting to change. */
    [ERROR_NOTHING_TO_CHANGE] = {"nothing-to-change", 2},
    /** The document or the imported file contains an error. */
    [ERROR_INVALID_DOCUMENT] = {"invalid-document", 2},
    /** The daemon is too old for this request. Upgrade it first. */
    [ERROR_UNKNOWN_OPERATION] = {"unknown-operation", 2},
    /** The role of the node does not allow this: a witness holds no VIP, and only a voter can lead. */
    [ERROR_WRONG_ROLE] = {"wrong-role", 2},
    /** The join token is incomplete, or is not a join token. */
    [ERROR_MALFORMED_TOKEN] = {"malformed-token", 2},
    /** The change was refused as unsafe, and no more specific cause applies. */
    [ERROR_UNSAFE] = {"unsafe", 3},
    /** No node has a suitable interface for the VIP, or has an interface that it tracks. */
    [ERROR_NO_INTERFACE] = {"no-interface", 3},
    /** The address is the gateway of a node. */
    [ERROR_IS_GATEWAY] = {"is-gateway", 3},
    /** The VIP cannot be announced with BGP as requested. */
    [ERROR_BGP_NOT_USABLE] = {"bgp-not-usable", 3},
    /** A serving VIP would get a unit that root has permitted on none of its nodes. */
    [ERROR_UNIT_NOT_PERMITTED] = {"unit-not-permitted", 3},
    /** A serving VIP would get a hook or an attach program that none of its nodes has in `hooks-dir`. */
    [ERROR_PROGRAM_NOT_INSTALLED] = {"program-not-installed", 3},
    /** The change would leave the service without a usable backend. */
    [ERROR_LAST_BACKEND] = {"last-backend", 3},
    /** No node, or no other node, can hold the VIP now. */
    [ERROR_NO_ELIGIBLE_NODE] = {"no-eligible-node", 3},
    /** The named node cannot hold the VIP or become the leader now. */
    [ERROR_NODE_NOT_ELIGIBLE] = {"node-not-eligible", 3},
    /** The VIP is disabled. */
    [ERROR_VIP_DISABLED] = {"vip-disabled", 3},
    /** The change was refused because it could not be undone later: the current configuration is too large to
     * keep as a revision. `--force` makes the change anyway. */
    [ERROR_NO_ROLLBACK] = {"no-rollback", 3},
    /** It is not known whether the maintenance command on a node has exited. */
    [ERROR_COMMAND_RESULT_UNKNOWN] = {"command-result-unknown", 3},
    /** The cluster has a problem, so the maintenance was not started. */
    [ERROR_CLUSTER_UNHEALTHY] = {"cluster-unhealthy", 3},
    /** The daemon must be stopped first. */
    [ERROR_DAEMON_RUNNING] = {"daemon-running", 3},
    /** The takeover was refused because the other node may be running, or may have taken over. */
    [ERROR_PEER_ALIVE] = {"peer-alive", 3},
    /** The HTTP request has a host name that the web server does not accept. */
    [ERROR_WRONG_HOST] = {"wrong-host", 3},
    /** The cluster has no leader, usually because it has no quorum. Nothing was changed. */
    [ERROR_NO_QUORUM] = {"no-quorum", 4},
    /** The cluster has a leader, but this node cannot reach it. */
    [ERROR_LEADER_UNREACHABLE] = {"leader-unreachable", 4},
    /** This node is still joining a cluster, or has just been removed from it. */
    [ERROR_NOT_A_MEMBER] = {"not-a-member", 4},
    /** No reply arrived in time, or the operation did not finish in time. */
    [ERROR_TIMEOUT] = {"timeout", 5},
    /** The reply was lost, so the change may or may not have been made. */
    [ERROR_OUTCOME_UNKNOWN] = {"outcome-unknown", 5},
    /** The change was committed, but is not known to be in effect yet. */
    [ERROR_NOT_IN_EFFECT] = {"not-in-effect", 5},
    /** `apply --undo` was committed, and has been rolled back. */
    [ERROR_UNDONE] = {"undone", 5},
    /** The daemon was too busy to start the request. Nothing was changed. */
    [ERROR_OVERLOADED] = {"overloaded", 5},
    /** The named object, file or path does not exist. */
    [ERROR_NOT_FOUND] = {"not-found", 6},
    /** The cluster no longer keeps the document of that revision. */
    [ERROR_REVISION_NOT_KEPT] = {"revision-not-kept", 6},
    /** No maintenance is in progress. */
    [ERROR_NO_MAINTENANCE] = {"no-maintenance", 6},
    /** The change conflicts with the state of the cluster, and no more specific cause applies. */
    [ERROR_CONFLICT] = {"conflict", 7},
    /** Another object already has that name. */
    [ERROR_NAME_IN_USE] = {"name-in-use", 7},
    /** The IP address, the address and port, or the virtual MAC address is already in use. */
    [ERROR_ADDRESS_IN_USE] = {"address-in-use", 7},
    /** The object cannot be deleted because another object uses it. */
    [ERROR_STILL_IN_USE] = {"still-in-use", 7},
    /** The cluster configuration is no longer at the expected revision. */
    [ERROR_REVISION_CHANGED] = {"revision-changed", 7},
    /** The object is not in the state that the request expected. */
    [ERROR_CHANGED_MEANWHILE] = {"changed-meanwhile", 7},
    /** A maintenance is already in progress. */
    [ERROR_MAINTENANCE_RUNNING] = {"maintenance-running", 7},
    /** This host has the configuration or the data of a node. */
    [ERROR_ALREADY_A_NODE] = {"already-a-node", 7},
    /** The file already exists, and vipctl does not overwrite it. */
    [ERROR_FILE_EXISTS] = {"file-exists", 7},
};
static_assert(N_CAUSES == ERROR_FILE_EXISTS + 1, "each cause has a row");

const char *error_cause_get_word(enum error_cause cause)
{
    assert((size_t)cause < N_CAUSES);
    return CAUSES[cause].word;
}

int error_cause_get_exit_code(enum error_cause cause)
{
    assert((size_t)cause < N_CAUSES);
    return CAUSES[cause].exit_code;
}

enum error_cause error_cause_from_exit_code(int exit_code)
{
    for (size_t i = 0; i < N_CAUSES; i++) {
        if (CAUSES[i].exit_code == exit_code) {
            return (enum error_cause)i;
        }
    }
    return ERROR_FAILED;
}

enum error_cause error_cause_parse(const char *word, int exit_code)
{
    if (word == NULL) {
        return error_cause_from_exit_code(exit_code);
    }
    for (size_t i = 0; i < N_CAUSES; i++) {
        if (CAUSES[i].exit_code == exit_code && strcmp(CAUSES[i].word, word) == 0) {
            return (enum error_cause)i;
        }
    }
    return error_cause_from_exit_code(exit_code);
}
