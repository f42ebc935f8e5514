#ifndef VIPD_KUBERNETES_POD_KEEPER_H
#define VIPD_KUBERNETES_POD_KEEPER_H

/*
 * Keeps this node's daemon running: in this pod, or in the other pod of an update. It never asks the API
 * server. docs/design/kubernetes.md describes the handover.
 */

#include "kubernetes/pod/environment.h"
#include "kubernetes/pod/files.h"
#include "kubernetes/pod/handover.h"
#include "kubernetes/pod/service.h"

enum keeper_state
{
    KEEPER_WAITING,  /* It lacks the lock, and asks for the daemon. */
    KEEPER_ON_TRIAL, /* It has just got the daemon, and gives it back if that fails. */
    KEEPER_IN_CHARGE,
    KEEPER_HANDING_OVER, /* Its daemon has got SIGUSR2. */
    KEEPER_RETIRED,      /* It lacks the lock, and takes it only if no other pod has it. */
};

/* The supervisor may read the members, and polls their descriptors. */
struct keeper
{
    const struct environment *environment;
    enum keeper_state state;
    struct handover handover;
    struct daemon_service service;
    struct program bird;
    struct addr address; /* at which the daemon listens */
    uint64_t next_lock_ms;
    uint64_t next_request_ms;
    uint32_t n_failed_trials;
    uint64_t trial_end_ms; /* 0 until the daemon on trial is ready */
    bool is_key_current;   /* The stored public key has been compared with the data since the last start. */
    bool is_shutting_down;
    bool has_left_addresses; /* The last daemon has not cleaned up, and no other pod has taken over. */
};

/* Returns false after logging the error. */
bool keeper_open(struct keeper *keeper, const struct environment *environment);

/* Handles what has arrived, and does what is due. `paused_ms` is as for service_enforce_deadline(). */
void keeper_advance(struct keeper *keeper, uint64_t paused_ms);

/* Handles the end of a child process, if it is one of the keeper's. */
void keeper_record_exit(struct keeper *keeper, pid_t pid, int wait_status);

/* Moves the VIPs away and stops the daemon. After that, keeper_has_stopped() returns true. */
void keeper_shut_down(struct keeper *keeper);
bool keeper_has_stopped(const struct keeper *keeper);

/* Removes what a daemon that was killed has left in the kernel. */
void keeper_close(struct keeper *keeper);

enum role keeper_get_role(const struct keeper *keeper);

#endif
