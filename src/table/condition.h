#ifndef VIPD_TABLE_CONDITION_H
#define VIPD_TABLE_CONDITION_H

/*
 * A condition is a fact that keeps a node from voting or from holding VIPs, or a VIP from working on a node.
 * One table describes all kinds. Commands show a condition in one of several views, and skip the kinds that
 * have no message for their view. See docs/design/conditions.md.
 */

#include "base/buffer.h"
#include "base/problem_cause.h"
#include "table/condition_kind.h"
#include "table/table.h"

#define CONDITION_DETAIL_SIZE 320
#define CONDITIONS_MAX 32

enum condition_effect
{
    EFFECT_BARS_VOTING = 1,  /* The node does not count towards a majority. */
    EFFECT_BARS_HOLDING = 2, /* The node gets no VIP. */
    EFFECT_LAST_CHOICE = 4,  /* The VIP goes there only for lack of another node, or by a manual move. */
    EFFECT_LAST_CHOICE_FOR_SERVICES = 8, /* All VIPs with a service avoid the node. */
    EFFECT_DELAYS_MOVE = 16,             /* The VIP counts as moving, not as unheld. */
    EFFECT_HIDES_STATE = 32,             /* The VIP's state is unknown. */
};

enum condition_view
{
    VIEW_SUMMARY,     /* after a node's name, to say why it does not count as a voter; no placeholders */
    VIEW_NODE,        /* a node's row in `status` and `node list` */
    VIEW_REQUIREMENT, /* a line of `explain node` */
    VIEW_MAINTENANCE, /* what a rolling maintenance waits for */
    VIEW_PLACEMENT,   /* why the planner does not choose a node; no placeholders */
    VIEW_VIP,         /* why a VIP is not held */
    VIEW_ADDRESS,     /* the state of the address in `explain vip` */
    VIEW_WAIT,        /* why --wait continues although the VIP is held */
    VIEW_SERVING,     /* why a held VIP does not serve its clients */
    VIEW_MOVE,        /* why a VIP has left a node; only {node} and {detail} */
    VIEW_PROBLEM,     /* a problem in `status`, `doctor` and notifications */
};
#define CONDITION_VIEWS_N 11
ASSERT_ENUM_COUNT(condition_view, CONDITION_VIEWS_N);

/* The line of `explain node` that shows a condition. */
enum requirement
{
    REQUIREMENT_NONE = 0,
    REQUIREMENT_NO_WITNESS,
    REQUIREMENT_IN_SERVICE,
    REQUIREMENT_MEMBER,
    REQUIREMENT_NO_DRAIN,
    REQUIREMENT_NO_SHUTDOWN,
    REQUIREMENT_UNIMPAIRED,
    REQUIREMENT_LEASE,
    REQUIREMENT_HOST,
};

/*
 * One row of the table of kinds. Its texts are templates with the placeholders {node}, {vip},
 * {program}, {units} and {detail}. api/problems/condition_text.h adds more for VIEW_NODE and VIEW_PROBLEM.
 */
struct condition_type
{
    const char *code; /* the value of the JSON key `cause` */
    unsigned effects; /* a set of enum condition_effect */
    enum requirement requirement;
    struct
    {
        const char *message; /* NULL if the view does not show this kind */
        const char *code;    /* NULL unless the view was released with a code of its own */
    } in[CONDITION_VIEWS_N];
    struct
    {
        enum problem_cause cause;
        const char *command;
        const char *advice;
    } problem; /* the other keys of the row for VIEW_PROBLEM; VIEW_SERVING uses the command */
};

/* This table has a row for each value of enum condition_kind. */
extern const struct condition_type CONDITION_TYPES[];

struct condition
{
    enum condition_kind kind;
    int node;         /* a slot, or SLOT_NONE */
    int vip;          /* a slot, or SLOT_NONE */
    int64_t since_ms; /* the Unix time at which it began; 0 = unknown */
    char detail[CONDITION_DETAIL_SIZE];
};

/* The conditions of one node, or of one VIP on its owner. Causes come before their consequences. */
struct conditions
{
    int node;
    int vip;
    unsigned n;
    struct condition items[CONDITIONS_MAX];
};

/* A placeholder such as "{node}", and its text. A list of them ends with a NULL name. */
struct placeholder
{
    const char *name;
    const char *text;
};

static inline bool condition_has_effect(enum condition_kind kind, enum condition_effect effect)
{
    return (CONDITION_TYPES[kind].effects & effect) != 0;
}

/* Returns the kind's code in the view. */
const char *condition_get_code(enum condition_kind kind, enum condition_view view);

/* Returns the template of the kind's message, or NULL if the view does not show the kind. */
const char *condition_get_message(enum condition_kind kind, enum condition_view view);

/* Appends `template` to `out`, with the texts of `placeholders` filled in. */
void condition_expand_template(const char *template, const struct placeholder *placeholders,
                               struct buffer *out);

/* Appends `template` to `out`, with the condition's names filled in. `extra` has more placeholders, or is
 * NULL. */
void condition_write_text(const struct table *table, const struct condition *condition, const char *template,
                          const struct placeholder *extra, struct buffer *out);

/* Writes the condition's message to the array `ret`. The view must show the condition. */
void condition_describe(const struct table *table, const struct condition *condition,
                        enum condition_view view, char *ret, size_t size);

/* Makes `list` an empty list for the given node and VIP. */
void conditions_init(struct conditions *list, int node, int vip);

/* Appends a condition with a copy of `detail`, and returns it. */
struct condition *conditions_add(struct conditions *list, enum condition_kind kind, const char *detail);

/* Returns the first condition that the view shows, or NULL. */
const struct condition *conditions_find_for_view(const struct conditions *list, enum condition_view view);

/* Returns whether the list has a condition of the kind. */
bool conditions_include(const struct conditions *list, enum condition_kind kind);

#endif
