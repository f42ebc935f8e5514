#ifndef VIPD_SIM_BLOWS_H
#define VIPD_SIM_BLOWS_H

/* The blows of the mode --clients. A blow is a fault that lasts until it is repaired. */

#include "sim.h"

#define BLOWS_N 18

enum victim
{
    VICTIM_HOLDER, /* It holds a stateless VIP. */
    VICTIM_IDLE,   /* It holds none. */
    VICTIM_ANY,
};

/* What clients may notice. */
enum harm
{
    HARM_NONE,     /* No VIP moves or is interrupted. */
    HARM_FAILOVER, /* The outage is as short as with VRRP at its fastest. */
    HARM_HANDOVER, /* Nodes that hear each other again agree on one holder. */
    HARM_TAKEOVER, /* The outage may last until the leases have ended, and then as long as with VRRP's
                      defaults. */
};

struct blow
{
    const char *name;
    enum victim victim;
    void (*strike)(int host);
    enum harm harm;
    enum harm fast_harm;       /* with --fast-failover */
    void (*prepare)(int host); /* It is called five seconds earlier, and may be NULL. */
    bool fails_server;
};

extern const struct blow BLOWS[];

void blows_repair_all(void);

/* Adds the blows that are named in a list with commas to the set *ret. Prints an error if one is unknown. */
bool blows_parse_names(char *names, unsigned *ret);

#endif
