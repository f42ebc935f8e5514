#ifndef VIPD_DAEMON_PORTS_CLIENT_REPORTS_H
#define VIPD_DAEMON_PORTS_CLIENT_REPORTS_H

/* Keeps each node's last report about its clients, and sends this node's to the others. The leader shows the
 * counts, and a VIP's next owner learns from it when clients were last answered. */

#include "api/vip/clients.h"
#include "daemon/cluster/members.h"
#include "daemon/context.h"

/* A node that has served ports sends its report to all others at this interval. */
#define CLIENT_REPORT_INTERVAL_MS 5000

struct client_reports;

struct client_reports *client_reports_new(const struct context *context, const struct members *members);
void client_reports_free(struct client_reports *reports);

/* Stores this node's report, and sends it to the leader. If it is due, or has other ports, all nodes get it.
 */
void client_reports_publish(struct client_reports *reports, const struct clients_report *own);

/* Stores the arguments of a "clients.report" from the node with the id `from`. */
void client_reports_receive(struct client_reports *reports, uint64_t from, const struct value *args);

/* Returns the last report of the node in that slot, or NULL. */
const struct clients_report *client_reports_get(const struct client_reports *reports, int node);

/* Returns the daemon_now_ms() at which that node has last answered a client at the port, or 0. */
uint64_t client_reports_get_answer_time_ms(const struct client_reports *reports, int node,
                                           const struct endpoint *at, bool is_udp);

#endif
