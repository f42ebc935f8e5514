#ifndef VIPD_API_DISPATCH_OUTCOME_H
#define VIPD_API_DISPATCH_OUTCOME_H

/* Helpers for the result of a change, or of its dry run. */

#include "api/api.h"

/* Adds to `result` what a change is predicted to cause: VIP moves, and effects on services. */
void api_put_predicted_effects(struct value_arena *arena, struct value *result,
                               const struct api_effects *effects);

#endif
