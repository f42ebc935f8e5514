#include "daemon/own_report.h"

#include <stdlib.h>

#include "daemon/timer.h"
#include "table/vip/blocked.h"

struct own_report
{
    const struct context *context;
    struct timer post_timer;
    struct report report;
    bool is_fence_attached; /* The report was built after this process had attached its packet fence. */
};

struct own_report *own_report_new(const struct context *context)
{
    struct own_report *own = daemon_alloc(sizeof *own);

    own->context = context;
    timer_init(&own->post_timer, context, own);
    return own;
}

void own_report_free(struct own_report *own)
{
    free(own);
}

const struct report *own_report_get(const struct own_report *own)
{
    return &own->report;
}

const struct link *own_report_find_link(const struct own_report *own, const char *name)
{
    return link_named(own->report.links, own->report.n_links, name);
}

void own_report_replace(struct own_report *own, const struct report *report, bool is_fence_attached)
{
    report_copy(&own->report, report);
    own->is_fence_attached = is_fence_attached;
}

bool own_report_awaits_fence(const struct own_report *own)
{
    return !own->is_fence_attached;
}

void own_report_post_to_core(struct own_report *own)
{
    POST_EVENT(own->context, EV_LINKS, .report = &own->report);
}

static void on_post_timer(void *ud)
{
    own_report_post_to_core(ud);
}

/*
 * Schedules own_report_post_to_core(). It is deferred because one batch of addresses can cause thousands of
 * errors, and the ownership state machine needs only one event for all of them.
 */
static void schedule_report_post(struct own_report *own)
{
    if (own->context->caught_up) {
        timer_start_unless_due_sooner(&own->post_timer, on_post_timer, 0);
    }
}

bool own_report_set_link_reply_state(struct own_report *own, const char *dev, bool is_answered, bool is_alone)
{
    const struct link *found = own_report_find_link(own, dev);

    if (!found || !found->up) {
        return false;
    }
    struct link *link = &own->report.links[found - own->report.links];
    bool was_alone = link->alone_ms != 0;
    if (link->answered == is_answered && was_alone == is_alone) {
        return false;
    }
    link->answered = is_answered;
    if (!is_alone) {
        link->alone_ms = 0;
    } else if (!was_alone) {
        link->alone_ms = daemon_wall_ms();
    }
    return true;
}

void own_report_add_kernel_error(struct own_report *own, const struct addr *vip, bool is_about_address,
                                 const char *message)
{
    if (kernel_errors_put(&own->report.kernel_errors, vip, is_about_address, message)) {
        schedule_report_post(own);
    }
}

void own_report_clear_kernel_error(struct own_report *own, const struct addr *vip, bool is_about_address)
{
    if (kernel_errors_remove(&own->report.kernel_errors, vip, is_about_address)) {
        schedule_report_post(own);
    }
}

void own_report_set_fence_fault(struct own_report *own, const char *reason)
{
    (void)node_fault_set(own->report.faults.fence, reason); /* The caller posts the report. */
}

void own_report_set_services_fault(struct own_report *own, const char *reason)
{
    if (node_fault_set(own->report.faults.services, reason)) {
        schedule_report_post(own);
    }
}

void own_report_set_blocked_vips(struct own_report *own, const struct blocked_vips *blocked)
{
    if (!blocked_vips_equal(&own->report.faults.blocked, blocked)) {
        own->report.faults.blocked = *blocked;
        schedule_report_post(own);
    }
}

void own_report_set_gateway_contact(struct own_report *own, enum gateway_contact contact)
{
    if (own->report.faults.gateway != contact) {
        own->report.faults.gateway = contact;
        schedule_report_post(own);
    }
}

bool own_report_has_unreported_errors(const struct own_report *own)
{
    const struct node *self = context_find_node(own->context, own->context->self);

    if (!self) {
        return false;
    }
    return !kernel_errors_equal(&self->kernel_errors, &own->report.kernel_errors) ||
           !node_faults_equal(&self->faults, &own->report.faults);
}
