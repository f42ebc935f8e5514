#ifndef VIPD_DAEMON_NOTIFY_PAGE_HANDOVER_H
#define VIPD_DAEMON_NOTIFY_PAGE_HANDOVER_H

/* Makes one page of a lost quorum and of the outage that follows it. A node that has paged tells the leader
 * so, and keeps its page open while the leader replies that VIPs are still down. The leader does not page
 * those receivers meanwhile. See docs/design/notifications.md. Sets of receivers are by slot. */

#include "daemon/cluster/members.h"
#include "daemon/context.h"
#include "wire/value.h"

struct page_handover;

struct page_handover *page_handover_new(const struct context *context, const struct members *members);
void page_handover_free(struct page_handover *handover);

/* Handles a "notify.report" from the node with the id `from`. Returns false if it is about something else. */
bool page_handover_receive_report(struct page_handover *handover, uint64_t from, const struct value *args);

/* ---- On the node that has paged ---- */

/* Reports this node's open pages to the leader. Call it several times a second while the node has a quorum.
 * Returns whether the pages must stay open. */
bool page_handover_report_pages(struct page_handover *handover, uint16_t receivers);

/* Prepares for the next return of the quorum. Call it while the node has none. */
void page_handover_reset(struct page_handover *handover);

/* ---- On the leader ---- */

/* Records whether the VIPs that were down when the quorum returned need no open page any more. */
void page_handover_set_outage_over(struct page_handover *handover, bool is_over);

/* Returns the receivers that have an open page of any node. */
uint16_t page_handover_get_paged_receivers(const struct page_handover *handover);

/* Returns the receivers whose pages have been reported for the first time since the last call. */
uint16_t page_handover_take_new_receivers(struct page_handover *handover);

/* Returns the running nodes that have reported a page to the receiver in that slot, and so will resolve it.
 */
uint64_t page_handover_get_reporters(const struct page_handover *handover, int receiver);

#endif
