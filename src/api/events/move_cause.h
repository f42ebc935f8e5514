#ifndef VIPD_API_EVENTS_MOVE_CAUSE_H
#define VIPD_API_EVENTS_MOVE_CAUSE_H

/* Explains why a VIP has moved. */

#include "table/table.h"

#define API_MOVE_REASON_SIZE 160

struct move_explanation
{
    const char *code; /* the static value of the key `cause` */
    char message[API_MOVE_REASON_SIZE];
};

/* Explains the HISTORY_MOVE event `move`, which may be a copy. */
struct move_explanation api_explain_move(const struct table *table, const struct history *move);

/* Explains the VIP's last move. */
struct move_explanation api_explain_last_move(const struct table *table, const struct vip *vip);

#endif
