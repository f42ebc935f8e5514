#ifndef VIPD_API_DISPATCH_OPERATION_H
#define VIPD_API_DISPATCH_OPERATION_H

/* The table that maps each operation of the control protocol to its handler. */

#include "api/request/call.h"

struct api_operation
{
    const char *op; /* the operation's name in the protocol */
    enum api_kind kind;

    /* Handles an operation that only reads. Returns the result, or NULL after rejecting the request. */
    struct value *(*read)(const struct api_call *call);

    /* Translates an operation that changes the table into a command for the Raft log. Returns false after
     * rejecting the request. */
    bool (*translate)(const struct api_call *call, struct command *command);
};

/* Returns the operation with the name `op`, or NULL if this version has none. */
const struct api_operation *api_find_operation(const char *op);

#endif
