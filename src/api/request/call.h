#ifndef VIPD_API_REQUEST_CALL_H
#define VIPD_API_REQUEST_CALL_H

/*
 * The state of one request while the API handles it. Nearly every function in api/ takes it as an argument.
 *
 * Everything in api/ runs on the event loop and does no I/O. Unless a comment says otherwise, a returned
 * value or string lives in the call's arena or in the table (the replicated cluster state), and the caller
 * frees nothing. When the arena is full, functions that build a value return NULL and value_failed() reports
 * the error at the end.
 */

#include "api/api.h"

/* The size of the buffer in which core_vip_state() and similar functions explain their result. */
#define API_EXPLANATION_SIZE 192

struct findings;

struct api_call
{
    const struct api_view *view;
    const struct control_request *request;
    struct value_arena *arena;   /* memory for the values and strings of the reply */
    struct control_reply *reply; /* receives the error if the request is rejected */

    /* These five members are copies of those of `view`, for brevity. */
    const struct table *table;
    const struct core *core;
    const struct api_daemon *daemon;
    struct api_scratch *scratch;
    time_ns now;

    bool follows_change;       /* true if the reply reports the outcome of a change */
    struct findings *findings; /* the diagnostic results collected so far, or NULL */
};

/* Returns a new struct api_call for handling `request`. It keeps pointers to all four arguments. */
struct api_call api_make_call(const struct api_view *view, const struct control_request *request,
                              struct value_arena *arena, struct control_reply *reply);

/*
 * Creates a struct api_call with an empty request, for work that no client asked for. It is valid until the
 * enclosing block ends.
 */
#define API_INTERNAL_CALL(view, arena)                                                                       \
    api_make_call(view, &(struct control_request){.op = ""}, arena,                                          \
                  &(struct control_reply){.code = CONTROL_DONE})

/* Formats a string like printf(), in the call's arena. Returns the string, which is truncated to 1023 bytes,
 * or "" if the arena is full. */
const char *api_format(const struct api_call *call, const char *format, ...) PRINTF(2, 3);

/* Does what api_format() does, with the arguments in a va_list. */
const char *api_vformat(const struct api_call *call, const char *format, va_list args) PRINTF(2, 0);

/* Returns the current state of the VIP in `slot`. If the VIP is not held, `ret_why` receives the reason. */
static inline enum vip_state api_get_vip_state(const struct api_view *view, int slot,
                                               char ret_why[API_EXPLANATION_SIZE])
{
    return core_vip_state(view->core, slot, view->now, ret_why);
}

/* Returns the current state of the node in `slot`. */
static inline enum node_state api_get_node_state(const struct api_view *view, int slot)
{
    return core_node_state(view->core, slot, view->now);
}

/* Returns whether this node currently has the support of a majority of the voters. */
static inline bool api_has_quorum(const struct api_view *view)
{
    return core_has_quorum(view->core, view->now);
}

/* Returns the bit set of the nodes that can currently be given VIPs. */
static inline uint64_t api_get_usable_nodes(const struct api_view *view)
{
    return core_usable(view->core, view->now);
}

/* Appends copies of the sentences in `more`, which may be NULL, to the array `warnings`. */
void api_append_warnings(struct value_arena *arena, struct value *warnings, const struct value *more);

/* Puts the array `warnings` into `result`, unless the array is NULL or empty. */
void api_put_warnings(struct value_arena *arena, struct value *result, struct value *warnings);

#endif
