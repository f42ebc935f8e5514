#ifndef VIPD_DAEMON_FENCE_ATTACHMENT_H
#define VIPD_DAEMON_FENCE_ATTACHMENT_H

/* Attaches the packet fence and the programs of services to the interfaces, and keeps them there.
 *
 * The fence goes on every interface, not only on those that carry VIPs, because Linux answers for an address
 * on all of them. One pass over the interfaces is called a round. Without a fence this module does nothing.
 */

#include "daemon/context.h"
#include "daemon/fence/map.h"
#include "daemon/own_report.h"
#include "io/balance/balance.h"

struct attachment;

struct attachment_ops
{
    /* The set of interfaces on which the fence is in force has changed. */
    void (*coverage_changed)(void *ud);
};

/* Takes over the programs of an earlier process that systemd has kept. The process must still have its
 * privileges. */
void attachment_inherit(void);

struct attachment *attachment_new(const struct context *context, const struct fence_map *map,
                                  const struct own_report *own_report, const struct attachment_ops *ops,
                                  void *ud);
void attachment_free(struct attachment *attachment);

/* Waits for a running round. The programs stay attached. */
void attachment_close(struct attachment *attachment);

/* Makes the first round on the event loop, which replaces the fence of an earlier process. The fence's map
 * must have the table's VIPs by then. */
void attachment_begin(struct attachment *attachment);

/* Starts a round on a worker thread. It visits new interfaces and those that carry VIPs and, with
 * `checks_others`, some of the remaining ones. Before attachment_begin() it does nothing. */
void attachment_start_round(struct attachment *attachment, bool checks_others);

/* Starts a round that visits every interface, because there are new programs to attach. */
void attachment_start_full_round(struct attachment *attachment);

/* Sets the programs of services that later rounds attach. NULL means that there are none. */
void attachment_set_balance(struct attachment *attachment, struct balance *balance);

/* Returns whether a round is running. */
bool attachment_is_busy(const struct attachment *attachment);

/* Returns whether the last round found the fence in force on the interface. With `fence: addresses` that is
 * true of every interface, and with a refused fence of none. Before attachment_begin() it is about the fence
 * of an earlier process. */
bool attachment_covers(const struct attachment *attachment, const char *dev);

/* Returns whether the last round attached the current programs of services. */
bool attachment_serves(const struct attachment *attachment);

/* Returns what the last round found wrong on an interface that carries VIPs, or "". */
const char *attachment_last_error(const struct attachment *attachment);

#endif
