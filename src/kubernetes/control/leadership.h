#ifndef VIPD_KUBERNETES_CONTROL_LEADERSHIP_H
#define VIPD_KUBERNETES_CONTROL_LEADERSHIP_H

/* What the agent's thread, which holds the Lease, shares with the controller's thread. */

#include <pthread.h>
#include <stdatomic.h>

#include "kubernetes/client/lease.h"
#include "kubernetes/read/pod.h"

#define DOCUMENT_DIGEST_SIZE 24 /* It has 16 digits, and "-keep" or "-prune". */

enum fact_wish
{
    FACT_AS_RECORDED,
    FACT_FALSE,
    FACT_TRUE,
};

/* A boolean annotation of the Lease, which the controller sets and the agent writes. */
struct lease_fact
{
    atomic_bool is_recorded; /* The Lease has the value "true". */
    _Atomic enum fact_wish wish;
};

struct leadership
{
    atomic_uint_least64_t acting_until_ms;
    atomic_uint n_interruptions; /* It counts the rounds after which this pod may not act. */
    atomic_bool is_busy;         /* The controller may be making a change. */
    atomic_bool is_renewal_due;  /* The controller has changed what the Lease's annotations say. */
    atomic_bool is_standing_in;  /* This pod holds the Lease although its daemon has no quorum. */
    struct lease_fact only_stateless;
    struct lease_fact unconfirmed_takeover;

    pthread_mutex_t lock; /* It protects the following members. */
    char founder[PUBLIC_KEY_SIZE];
    char recorded_document[DOCUMENT_DIGEST_SIZE]; /* the cluster document that the Lease calls applied */
    char applied_document[DOCUMENT_DIGEST_SIZE];  /* one that the Lease has yet to record, or "" */
    char *metrics;                                /* of the controller's last pass, or NULL */
};

/* Returns whether this pod holds the Lease, and its last successful renewal is recent. */
bool leadership_is_acting(struct leadership *leadership);

/* Extends or ends the controller's term, after an attempt to renew the Lease that began at `begun_ms`. */
void leadership_record_renewal(struct leadership *leadership, enum lease_outcome outcome, uint64_t begun_ms);

/* Has the next renewal write a fact. */
void leadership_set_fact(struct leadership *leadership, struct lease_fact *fact, bool value);

/* Returns whether a fact is true in the Lease, or is about to be. */
bool leadership_may_be_true(struct lease_fact *fact);

/* Takes the ownership of `metrics`, which may be NULL. */
void leadership_set_metrics(struct leadership *leadership, char *metrics);

/* Returns the controller's metrics, or "". The caller frees them. */
char *leadership_copy_metrics(struct leadership *leadership);

/* Each copies a member that the lock protects. */
void leadership_read(struct leadership *leadership, const char *member, char *ret, size_t size);
void leadership_write(struct leadership *leadership, char *member, size_t size, const char *text);

#endif
