#ifndef VIPD_CLI_AMBIGUITY_H
#define VIPD_CLI_AMBIGUITY_H

/* Rejects command lines that are well-formed, but have more than one plausible meaning. */

#include "cli/cli.h"

/* Validates the options in cli->given against each other. No daemon is contacted. Returns 0, or an exit code
 * after printing the error. */
int ambiguity_check_options(struct cli *cli);

/* Rejects an empty option of `vip set` that would remove a restriction which the VIP has. The daemon is
 * queried only if there is such an option. Returns 0, or an exit code after printing the error. */
int ambiguity_check_empty_vip_options(struct cli *cli, const char *vip);

#endif
