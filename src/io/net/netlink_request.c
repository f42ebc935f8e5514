/* Requests about addresses, made by the requester (requester.h). The answers are in the mirror before the notifications that are newer. What an answer
 * does not tell (a transport error), a dump does. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/net/requester.h"
#include "io/net/netlink_private.h"
#include "io/net/promote.h"

static void set_results(struct rtsock_request *requests, int n, int result)
{
    for (int i = 0; i < n; i++) {
        requests[i].result = result;
    }
}

static void submit(void *job)
{
    struct submission *submission = job;
    struct promote promote = {.path = ""};
    if (submission->dev[0] != '\0' && promote_begin(&promote, submission->dev) < 0) {
        set_results(submission->requests, submission->n, -EBUSY);
        return;
    }
    submission->err = rtsock_submit(submission->sock, submission->requests, submission->n);
    promote_end(&promote);
}

bool netlink_is_absent(int result)
{
    return result == 0 || result == -EADDRNOTAVAIL || result == -ENODEV || result == -ENXIO;
}

static void take_answers(struct netlink *nl, const struct submission *submission)
{
    for (int i = 0; i < submission->n; i++) {
        const struct rtsock_request *request = &submission->requests[i];
        if (request->act == RTSOCK_DELETE && netlink_is_absent(request->result)) {
            netlink_take_address(nl, &request->address, true);
        } else if (request->act != RTSOCK_DELETE && request->result == 0) {
            netlink_take_address(nl, &request->address, false);
        } else {
            nl->links_dirty = true; /* it may be the interface that refuses */
        }
    }
    nl->stale = nl->stale || submission->err < 0; /* what became of the unanswered, only a dump tells */
}

static void submitted_late(void *ud, void *job)
{
    struct netlink *nl = ud;
    struct submission *submission = job;
    nl->submission = NULL;
    take_answers(nl, submission);
    nl->resume(nl);
    for (int i = 0; i < submission->n; i++) {
        netlink_queue_change(nl, &submission->requests[i].address, false);
    }
    netlink_arm(nl);
    free(submission);
}

int netlink_submit(struct netlink *nl, struct rtsock_request *requests, int n, const char *dev)
{
    size_t size = (size_t)n * sizeof(*requests);
    struct submission *submission = calloc(1, sizeof(*submission) + size);
    if (submission == NULL) {
        set_results(requests, n, -ENOMEM);
        return -ENOMEM;
    }
    submission->sock = nl->requests;
    submission->n = n;
    snprintf(submission->dev, sizeof(submission->dev), "%s", dev);
    memcpy(submission->requests, requests, size);
    int err = requester_run(nl->requester, submit, submitted_late, nl, submission);
    if (err == REQUESTER_LATE) {
        nl->submission = submission;
        netlink_pause(nl);
        set_results(requests, n, err);
        return err;
    }
    if (err == 0) {
        memcpy(requests, submission->requests, size);
        take_answers(nl, submission);
        err = submission->err < 0 ? submission->err : netlink_sync(nl);
    } else {
        set_results(requests, n, err);
    }
    free(submission);
    return err;
}

struct lookup
{
    struct rtsock *sock;
    struct addr addr;
    struct mirror_address found;
};

static int look_up(void *arg)
{
    struct lookup *lookup = arg;
    return rtsock_lookup6(lookup->sock, &lookup->addr, &lookup->found);
}

int netlink_lookup6(struct netlink *nl, const struct addr *addr, struct mirror_address *ret)
{
    struct lookup lookup = {.sock = nl->requests, .addr = *addr};
    int err = requester_ask(nl->requester, look_up, &lookup, sizeof(lookup));
    *ret = err == 0 ? lookup.found : *ret;
    return err;
}
