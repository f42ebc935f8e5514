#ifndef VIPD_TABLE_DETAIL_H
#define VIPD_TABLE_DETAIL_H

/* The sentence in an outcome. What does not fit is cut. */

#include "table/table.h"

/* Sets the code and the sentence; returns false. */
bool detail_say(struct outcome *outcome, enum outcome_code code, const char *format, ...) PRINTF(3, 4);

#endif
