#ifndef VIPD_CLI_COMMANDS_SAVED_STATE_H
#define VIPD_CLI_COMMANDS_SAVED_STATE_H

/* The state of a backup is what administrators have decided, and a document does not describe: pins, drains
 * and the roles of nodes. It stands in comments after the document, each of which is a vipctl command
 * (docs/design/documents.md#backups). */

#include "cli/cli.h"

/* Prints the cluster's state: as comments, or as the items of a JSON array. Returns 0 or an exit code. */
int saved_state_print(struct cli *cli);

/* Restores the state in the comments of `document`. An item that fails does not stop the others. Returns 0,
 * or the exit code of the first failure. */
int saved_state_restore(struct cli *cli, const char *document);

/* Waits until every VIP is where the restored state puts it. Returns 0 or an exit code. */
int saved_state_wait(struct cli *cli);

#endif
