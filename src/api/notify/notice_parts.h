#ifndef VIPD_API_NOTIFY_NOTICE_PARTS_H
#define VIPD_API_NOTIFY_NOTICE_PARTS_H

/* The parts that the kinds of message in this directory share. */

#include "api/notify/notices.h"

/* Returns an empty message, or NULL if memory ran out. The caller frees it. */
struct notice *notice_allocate(const struct api_view *view, const struct receiver *receiver);

/* Sets the members `held`, `moving`, `unheld` and `disabled`. */
void notice_count_vips_by_state(struct notice *notice);

bool notice_has_open_page(const struct notice *notice);

/* Writes the cluster's current problems, with the same wording as `vipctl status`. */
void notice_write_problems(const struct notice *notice, struct buffer *text);

/* Writes the section "Now". The VIPs must have been counted. */
void notice_write_cluster_state(struct notice *notice, struct buffer *text);

/* Sets the title of a message whose items and flags are complete. */
void notice_write_title(struct notice *notice);

#endif
