#ifndef VIPD_CLI_COMMANDS_OLDER_LEADER_H
#define VIPD_CLI_COMMANDS_OLDER_LEADER_H

/* A leader with vipd 0.9 removes whatever a document omits, and makes a service without `allow` public. Until
 * every node is upgraded, vipctl therefore refuses such changes itself. */

#include "cli/cli.h"

/* Returns whether the cluster's data format lets such a node be the leader. Returns false if the daemon does
 * not reply, which the caller's own request then reports. */
bool older_leader_is_possible(struct cli *cli);

/* Examines `preview`, which is the result of a diff or a dry run of the document `text`. Returns 0, or an
 * exit code after an error message if it has a change that the user has not asked for. */
int older_leader_validate_preview(struct cli *cli, const char *text, const struct vipd_value *preview);

#endif
