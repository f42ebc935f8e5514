#ifndef VIPD_BASE_EVENT_KIND_H
#define VIPD_BASE_EVENT_KIND_H

/* Declares the kinds of event in the cluster's history. */

#include <stdint.h>

#include "base/severity.h"

enum history_kind : uint32_t
{
#define X(name, ...) name,
#include "base/event_catalogue.h"
#undef X
};
#define HISTORY_KINDS_N 88

enum event_flags
{
    /* The event is sent in notifications. Internal steps of the leader and redundant events are not. */
    EVENT_NOTIFIED = 1,
    EVENT_OF_VIP = 2,  /* The event's subject is a VIP. */
    EVENT_ON_NODE = 4, /* The event's row in the history names a node. */
    /* The event starts or ends a problem. Notifications report the problem by its alert. */
    EVENT_BEGINS_PROBLEM = 8,
    EVENT_ENDS_PROBLEM = 16,
    /* The event's subject is a service, and filters treat it as one of the service's VIPs. */
    EVENT_OF_SERVICE = 32,
};

/* The static properties of one kind of history event. */
struct event_kind
{
    const char *word;   /* the key `kind` in JSON, which never changes after a release */
    const char *phrase; /* what the tables of vipctl show */
    /* The template of the message, or NULL if a function writes the message. In a template, $ stands for the
     * subject, @ for the node `to`, # for the conflicting host's MAC address, and ^ for the entry's detail
     * string in history_was. */
    const char *message;
    enum event_flags flags;
    enum severity severity;
    const char *alert; /* the alert's name in Alertmanager, or NULL for "VipdEvent" */
    const char *label; /* the Alertmanager label for the subject, or NULL for no such label */
};

/* This table has a row for each value of enum history_kind. */
extern const struct event_kind EVENT_KINDS[];

/* Returns the word of `kind`, for example "vip-add". */
const char *history_kind_text(enum history_kind kind);

#endif
