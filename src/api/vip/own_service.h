#ifndef VIPD_API_VIP_OWN_SERVICE_H
#define VIPD_API_VIP_OWN_SERVICE_H

/* Says what the clients get from the VIPs that this node holds. */

#include "api/api.h"
#include "table/serving.h"

enum own_service_state
{
    OWN_SERVICE_NONE, /* This node does not hold the VIP, or knows nothing about its clients. */
    OWN_SERVICE_SERVED,
    OWN_SERVICE_FAULTY,
};

struct own_service
{
    enum own_service_state state;
    struct check_lag lag; /* how late this node learns of the start and of the end of that fault */
};

typedef void own_service_callback(void *ud, const struct api_view *view, int slot,
                                  struct own_service service);

/* Calls `callback` for each VIP whose state is not OWN_SERVICE_NONE. */
void api_judge_own_vips(const struct api_view *view, own_service_callback *callback, void *ud);

#endif
