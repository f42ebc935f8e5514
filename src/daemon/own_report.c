#include "daemon/own_report.h"

#include "daemon/vip/kernel.h"

static void send_report(struct daemon *d)
{
    TELL_CORE(d, EV_LINKS, .report = &d->report);
}

/* One batch can have thousands of errors, and the core needs only one event for them. */
static void schedule_report(struct daemon *d)
{
    if (d->replica.caught_up) {
        timer_within(d, &d->host_has->kernel_errors_timer, send_report, 0);
    }
}

void kernel_errors_record(struct daemon *d, const struct addr *vip, bool is_about_address, const char *text)
{
    if (kernel_errors_put(&d->report.kernel_errors, vip, is_about_address, text)) {
        schedule_report(d);
    }
}

void kernel_errors_clear(struct daemon *d, const struct addr *vip, bool is_about_address)
{
    if (kernel_errors_remove(&d->report.kernel_errors, vip, is_about_address)) {
        schedule_report(d);
    }
}

void kernel_errors_set_services_fault(struct daemon *d, const char *reason)
{
    if (node_fault_set(d->faults.services, reason)) {
        d->report.faults = d->faults;
        schedule_report(d);
    }
}

bool kernel_errors_are_unreported(const struct daemon *d)
{
    const struct node *self = member_of(d, d->self);

    if (self == NULL || d->table->format < KERNEL_ERRORS_FORMAT) {
        return false;
    }
    return !kernel_errors_equal(&self->kernel_errors, &d->report.kernel_errors) || !node_faults_equal(&self->faults, &d->faults);
}
