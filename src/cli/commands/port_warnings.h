#ifndef VIPD_CLI_COMMANDS_PORT_WARNINGS_H
#define VIPD_CLI_COMMANDS_PORT_WARNINGS_H

/* In a list like "53,123/udp", port 53 is UDP for a service, but TCP for a VIP. Both meanings are released,
 * so vipctl says which one applies. */

#include "cli/cli.h"

/* Prints a warning if the option --port of a service has such a list. */
void port_warn_of_service_list(struct cli *cli);

/* Prints a warning if the option --ports of a VIP has such a list. */
void port_warn_of_vip_list(struct cli *cli);

#endif
