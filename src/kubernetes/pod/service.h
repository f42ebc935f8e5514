#ifndef VIPD_KUBERNETES_POD_SERVICE_H
#define VIPD_KUBERNETES_POD_SERVICE_H

/* Runs the daemon as systemd runs vipd.service: with notifications, stored descriptors and a watchdog. */

#include "kubernetes/pod/program.h"

struct daemon_service
{
    struct program program;
    int notify_fd;
    struct descriptors descriptors;
    bool is_ready;        /* The running daemon has sent READY=1. */
    bool is_stopping;     /* It has been told to exit. */
    bool is_data_refused; /* The last daemon has reported that its data will never serve again. */
    uint64_t watchdog_ms;
    uint64_t deadline_ms; /* At this time, it counts as hanging. */
    bool is_aborted;
};

/* Returns false after logging the error. */
bool service_open(struct daemon_service *service);

void service_start(struct daemon_service *service, uint64_t start_timeout_ms);

/* Sends SIGTERM or SIGUSR2, unless the daemon does not run or has got one of them. */
void service_stop(struct daemon_service *service, int signal);

/* Handles the notifications that have arrived. */
void service_receive(struct daemon_service *service);

/* Ends a daemon that hangs. The daemon is not blamed for `paused_ms`, in which the supervisor did not run. */
void service_enforce_deadline(struct daemon_service *service, uint64_t paused_ms);

/* Records the daemon's end. Returns whether a start with the same files would end in the same way. */
bool service_record_exit(struct daemon_service *service, int wait_status);

#endif
