#ifndef VIPD_CLI_AMBIGUITY_H
#define VIPD_CLI_AMBIGUITY_H

/* Rejects command lines that are well-formed, but have more than one plausible meaning. */

#include "cli/cli.h"

/* Validates the options in cli->given against each other. No daemon is contacted. Returns 0, or an exit code
 * after printing the error. */
int ambiguity_check_options(struct cli *cli);

#endif
