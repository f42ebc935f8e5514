#ifndef VIPD_KUBERNETES_POD_NODE_H
#define VIPD_KUBERNETES_POD_NODE_H

/* Prepares the start of the daemon: its configuration file, its public key and the tests before an update. */

#include "kubernetes/pod/environment.h"
#include "kubernetes/pod/files.h"
#include "kubernetes/pod/identity.h"

#define NODE_CONFIG_FILE POD_DIRECTORY "/vipd.yaml"

/* Returns the address at which the daemon must listen. */
struct addr node_get_address(const struct environment *environment);

/* Writes NODE_CONFIG_FILE for an enrolled node. Returns false after logging the error. */
bool node_write_config(const struct environment *environment, const struct enrolment *enrolment);

/* Stores the data directory's public key, and creates a key if it has none. No daemon may be running. */
void node_refresh_public_key(const struct environment *environment);

/* Returns whether any daemon listens at the control socket. */
bool node_is_daemon_listening(void);

/* Returns whether this pod's vipd could replace the running one. Logs the reason if not. */
bool node_can_take_over(const struct environment *environment);

#endif
