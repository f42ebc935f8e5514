#ifndef VIPD_WEB_VIPS_H
#define VIPD_WEB_VIPS_H

/* The list of VIPs for /api/vips, which is the largest response of the web server. */

#include "cli/cli.h"

/* Prints the same output as `vipctl vip list -o json`, but requests and prints one page of 1,000 VIPs at a
 * time to save memory. cli->out must be seekable. Returns the exit code. Runs on the command thread. */
int vips_print_list_in_pages(struct cli *cli);

#endif
