#ifndef VIPD_DAEMON_REACH_HOLDER_PROBES_H
#define VIPD_DAEMON_REACH_HOLDER_PROBES_H

/* Asks whether the kernel of a stateless VIP's holder still serves (docs/design/stateless.md). */

#include "daemon/reach/probe_engine.h"

struct holder_probes;

struct holder_probes *holder_probes_new(const struct context *context, struct probe_engine *engine);
void holder_probes_free(struct holder_probes *probes);

/* Executes ACT_ECHO. An answer is posted as EV_ECHO. `do_pings_pass` says that the VIP is known to reply to
 * echo requests. */
void holder_probes_send(struct holder_probes *probes, int vip, bool do_pings_pass);

#endif
