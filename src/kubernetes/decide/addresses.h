#ifndef VIPD_KUBERNETES_DECIDE_ADDRESSES_H
#define VIPD_KUBERNETES_DECIDE_ADDRESSES_H

/* The step of the plan that decides which Service has which addresses. */

#include "kubernetes/decide/planner.h"

/* Makes the Services holders of claims, and adds the changes of their statuses to the plan. */
void addresses_assign(struct planner *planner);

#endif
