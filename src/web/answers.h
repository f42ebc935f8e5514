#ifndef VIPD_WEB_ANSWERS_H
#define VIPD_WEB_ANSWERS_H

/* Clients that request the same at the same time share one answer, and so one request to the daemon. */

#include <microhttpd.h>

#include "web/command_thread.h"

#define ANSWERS_MAX 64 /* different questions at a time */

struct answer;
struct answers;

/* One HTTP request that asks. */
struct request
{
    struct MHD_Connection *connection;
    struct answer *answer;
    uint64_t since_us; /* an answer is good that was begun then or later */
    bool waits;        /* its connection is suspended */
    struct request *next;
};

/* Called with each answer to the watched route, before those who wait for it. */
typedef void (*answers_watcher)(void *context, const struct asked *asked);

int answers_open(const char *socket, answers_watcher watcher, void *context, struct answers **ret);
int answers_fd(const struct answers *answers);
/* False: too many different things are asked. Otherwise request->answer is set, and its connection suspended if it waits. */
bool answers_want(struct answers *answers, struct request *request, const struct route *route);
/* When request->waits is false. */
enum MHD_Result answers_queue(struct request *request);
void answers_leave(struct request *request); /* it is over */
/* Asks for the watched route, unless that is being done. */
void answers_watch(struct answers *answers, const struct route *route);
/* Takes what was answered, if anything was: connections are resumed, which MHD_run() has to be told before anybody waits. */
void answers_take(struct answers *answers);
/* Asks the next. In how many ms it wants to be called again at the latest; -1: only when there is an answer. */
int answers_ask(struct answers *answers);

#endif
