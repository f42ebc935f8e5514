#ifndef VIPD_DAEMON_TOOLS_CLEAN_H
#define VIPD_DAEMON_TOOLS_CLEAN_H

/* Runs `vipd --clean`: removes the addresses, routes and eBPF programs that a daemon has left in this network
 * namespace. Returns the exit status. */
int clean_all(void);

#endif
