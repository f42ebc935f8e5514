/* Warns of a list of ports that has two meanings. See port_warnings.h. */

#include "cli/commands/port_warnings.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* Returns the first item without a protocol in a list that ends with "/udp", or NULL. `list` may be NULL. */
static const char *find_ambiguous_item(const char *list)
{
    const char *last_protocol = list != NULL ? strrchr(list, '/') : NULL;

    if (last_protocol == NULL || strcasecmp(last_protocol, "/udp") != 0) {
        return NULL;
    }
    for (const char *item = list; item < last_protocol; item += strcspn(item, ",") + 1) {
        if (item[strcspn(item, ",/")] == ',' && item[0] != ',') {
            return item;
        }
    }
    return NULL;
}

void port_warn_of_service_list(struct cli *cli)
{
    const char *item = find_ambiguous_item(arguments_option(cli, "port"));

    if (item == NULL) {
        return;
    }
    const int len = (int)strcspn(item, ",");
    fprintf(
        stderr,
        "vipctl: warning: all ports of this list are UDP, also %.*s; write %.*s/udp to confirm that, or add "
        "a second service for TCP\n",
        len, item, len, item);
}

void port_warn_of_vip_list(struct cli *cli)
{
    const char *item = find_ambiguous_item(arguments_option(cli, "ports"));

    if (item == NULL) {
        return;
    }
    const int len = (int)strcspn(item, ",");
    fprintf(
        stderr,
        "vipctl: warning: a port without a protocol is open only for TCP; write %.*s/tcp to confirm that, or "
        "%.*s/udp for UDP\n",
        len, item, len, item);
}
