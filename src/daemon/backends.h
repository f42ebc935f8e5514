#ifndef VIPD_DAEMON_BACKENDS_H
#define VIPD_DAEMON_BACKENDS_H

/* How the backends of services are doing, as this node's own checks find. Nothing of it goes into the log; the leader is told, for those who
 * ask it. */

#include "api/service.h"
#include "daemon/daemon.h"

void backends_open(struct daemon *d);
void backends_close(struct daemon *d);
void backends_poll(struct daemon *d); /* after each turn of the pump */

/* There is a new leader (0), or this node that may lead is connected anew: what it was told before it may not know, so it is told at once. */
void backends_tell_anew(struct daemon *d, uint64_t leader);

/* By the service's slot in the table, of its backends as the table has them now. */
struct service_health backends_health(const struct daemon *d, int service);

/* Grows with every change of what backends_health() says. */
uint64_t backends_changed(const struct daemon *d);

/* From the data path, each second or so for every backend of the service: connections that are open now, those of them that the backend has not answered, and what there ever was.
 * `index`: the table's when counting began. */
void backends_counted(struct daemon *d, int service, const struct endpoint *at, uint64_t index, uint32_t open, uint32_t unanswered,
                      const struct api_traffic *traffic);

/* A request "service.report" of another node. */
void backends_reported(struct daemon *d, uint64_t from, const struct control_request *request);

/* For the answers to clients. */
void backends_describe(const struct daemon *d, struct api_services *ret);

#endif
