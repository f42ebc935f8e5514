#ifndef VIPD_OWNERSHIP_VIEW_VIEW_PRIVATE_H
#define VIPD_OWNERSHIP_VIEW_VIEW_PRIVATE_H

/* What only clients are shown. Only ownership/ uses these functions. */

#include "ownership/leader/leader_private.h"

/* ---------------------------------------------------------------- stages.c */

void stages_table_changed(struct core *core, time_ns now);
void stages_step(struct core *core, time_ns now);

#endif
