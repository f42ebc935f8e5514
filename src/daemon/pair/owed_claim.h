#ifndef VIPD_DAEMON_PAIR_OWED_CLAIM_H
#define VIPD_DAEMON_PAIR_OWED_CLAIM_H

/* After an administrator's takeover, the arbiter program must still be told of it, so that it refuses the
 * other node. This module keeps that obligation in the data directory, and runs the program until it answers
 * (docs/design/pairs.md). */

#include "api/problems/pair.h"
#include "daemon/cluster/storage.h"
#include "daemon/context.h"
#include "daemon/pair/peer.h"

struct owed_claim;

struct owed_claim *owed_claim_new(const struct context *context, struct storage *storage);
void owed_claim_free(struct owed_claim *claim);

/* Kills the arbiter program, if it is running. */
void owed_claim_close(struct owed_claim *claim);

/* Records that this node is about to take over from `peer`, and whether the arbiter program has agreed. The
 * caller appends the takeover to the log afterwards, so the record is on the disk no later than that entry.
 */
void owed_claim_record_takeover(struct owed_claim *claim, const struct pair_peer *peer, bool is_claimed);

/* Runs the arbiter program if a claim is owed and the next attempt is due. */
void owed_claim_poll(struct owed_claim *claim);

/* Returns the owed claim for `vipctl doctor`. Its strings are valid until the event loop continues. */
struct api_owed_claim owed_claim_get_state(const struct owed_claim *claim);

#endif
