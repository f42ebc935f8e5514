#ifndef VIPD_API_CLUSTER_SURVEY_H
#define VIPD_API_CLUSTER_SURVEY_H

/* Reports the N-1 analysis: whether the cluster would survive the loss of any single node. */

#include "api/request/call.h"
#include "api/vip/port_failures.h"

/* A node whose failure the cluster would not survive. */
struct node_loss
{
    int node;
    bool keeps_quorum;
    uint32_t n_unheld;             /* the VIPs that would have no node */
    const uint16_t *named_vips;    /* the slots of the first API_SURVEY_NAMED of these */
    bool has_last_resort;          /* All of these are stateless, and would go to an unhealthy node. */
    const struct service *service; /* a service that would have no backend, or NULL */
    /* The node on which that service's backends fail. It is SLOT_NONE if they run on the lost node. */
    int standby;
    /* A port that works now, but fails on the node that would get its VIP. Without one, `n_vips` is 0. */
    struct port_failure unready;
};

struct node_losses
{
    unsigned n;
    struct node_loss items[NODES_MAX];
};

/* Fills `ret`, ordered by slot. Returns false, with an empty list, while the analysis is incomplete or stale.
 */
bool api_list_node_losses(const struct api_call *call, struct node_losses *ret);

/*
 * Adds the keys `survives` and `losses` to `result`. `survives` says whether the cluster would survive the
 * failure of any one node, and is nil while the analysis is incomplete or stale. `losses` has a row for each
 * node whose failure would cost the quorum or leave VIPs without an owner.
 */
void api_put_node_loss_analysis(const struct api_call *call, struct value *result);

#endif
