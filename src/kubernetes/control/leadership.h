#ifndef VIPD_KUBERNETES_CONTROL_LEADERSHIP_H
#define VIPD_KUBERNETES_CONTROL_LEADERSHIP_H

/* What the agent's thread, which holds the Lease, shares with the controller's thread. */

#include <pthread.h>
#include <stdatomic.h>

#include "kubernetes/client/lease.h"
#include "kubernetes/read/pod.h"

#define DOCUMENT_DIGEST_SIZE 17

struct leadership
{
    atomic_uint_least64_t acting_until_ms;
    atomic_uint n_interruptions; /* It counts the rounds after which this pod may not act. */
    atomic_bool is_busy;         /* The controller may be making a change. */
    atomic_bool is_renewal_due;  /* The controller has changed what the Lease's annotations say. */

    pthread_mutex_t lock; /* It protects the following members. */
    char founder[PUBLIC_KEY_SIZE];
    char recorded_document[DOCUMENT_DIGEST_SIZE]; /* the cluster document that the Lease calls applied */
    char applied_document[DOCUMENT_DIGEST_SIZE];  /* one that the Lease has yet to record, or "" */
};

/* Returns whether this pod holds the Lease, and its last successful renewal is recent. */
bool leadership_is_acting(struct leadership *leadership);

/* Extends or ends the controller's term, after an attempt to renew the Lease that began at `begun_ms`. */
void leadership_record_renewal(struct leadership *leadership, enum lease_outcome outcome, uint64_t begun_ms);

/* Each copies a member that the lock protects. */
void leadership_read(struct leadership *leadership, const char *member, char *ret, size_t size);
void leadership_write(struct leadership *leadership, char *member, size_t size, const char *text);

#endif
