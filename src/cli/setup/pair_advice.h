#ifndef VIPD_CLI_SETUP_PAIR_ADVICE_H
#define VIPD_CLI_SETUP_PAIR_ADVICE_H

/* Tells the user of `vipctl join` whether the new pair fails over automatically. */

#include "cli/cli.h"

/* Waits a few seconds at most until the pair has decided on its arbiter. Returns the last reply to "status",
 * which the caller frees, or NULL. */
struct vipd_reply *pair_advice_wait_for_arbiter(struct cli *cli);

/* Prints what happens when a node fails, and how to improve that. `status` may be NULL. */
void pair_advice_print(struct cli *cli, const struct vipd_reply *status);

#endif
