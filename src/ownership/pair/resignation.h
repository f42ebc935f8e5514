#ifndef VIPD_OWNERSHIP_PAIR_RESIGNATION_H
#define VIPD_OWNERSHIP_PAIR_RESIGNATION_H

/* A pair commits nothing while one node's disk hangs. That node therefore *resigns*: it gives up its rights
 * under the pair's terms, so that the other node can take over although both are running. See rule P6, and
 * docs/design/pairs.md, "A disk that hangs". */

#include "ownership/core.h"

/* Resigns if this node's disk is dead, and `peer` can do all its work. */
void resignation_offer_if_due(struct core *core, int peer, time_ns now, struct actions *actions);

/* Records the resignation that an answer of the other node reports. */
void resignation_record_answer(struct core *core, const struct answer *answer);

/* Returns whether the last answer of `peer` allows this node to take over, and consumes that answer. From
 * then on, this node acks no later process of `peer` under these terms. */
bool resignation_accept(struct core *core, int peer, time_ns now);

#endif
