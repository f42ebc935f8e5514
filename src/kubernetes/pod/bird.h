#ifndef VIPD_KUBERNETES_POD_BIRD_H
#define VIPD_KUBERNETES_POD_BIRD_H

/* Runs BIRD for VIPs that are announced by BGP, as vipd-bgp.path and vipd-bgp.service do on a host. */

#include "kubernetes/pod/program.h"

/* Starts BIRD if it is due, and if the daemon has written a configuration for it. */
void bird_start_if_needed(struct program *bird);

void bird_record_exit(struct program *bird, int wait_status);

/* Ends BIRD such that the routers keep its routes, and the daemon waits for the next BIRD. */
void bird_stop_for_restart(const struct program *bird);

#endif
