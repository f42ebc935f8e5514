#ifndef VIPD_API_REVIEW_OBJECTION_H
#define VIPD_API_REVIEW_OBJECTION_H

/* The state of one review, and the means by which its rules object to a change. */

#include "api/review/review.h"

#define REVIEW_WARNINGS_MAX 20

struct review
{
    const struct api_call *call;
    const struct table *table; /* the table before the change */
    const struct command *command;
    const struct document *document; /* NULL unless a document asks for the change */
    bool is_forced;
    struct value *offline_errors; /* If this is set, the table has only the names of some of the nodes. */

    struct value_arena *arena; /* the owner of `warnings` */
    struct value *warnings;
    unsigned n_warnings; /* including those that exceed REVIEW_WARNINGS_MAX */

    bool is_guarded; /* Only a try shows whether the change is right. */

    struct table *result; /* Use review_get_result(). */
    bool is_result_valid;
    bool is_out_of_memory;
};

enum objection_level
{
    OBJECTION_WARNS = 0,
    OBJECTION_REFUSES_COMMANDS, /* A document gets a warning: it may restore a state that the cluster had. */
    OBJECTION_REFUSES,
    OBJECTION_FORBIDS, /* --force does not override it. */
};

struct objection
{
    enum objection_level level;
    enum error_cause cause;
    const char *section;   /* the object's section of the document */
    const char *name;      /* the object's name, or NULL in the section `settings` */
    const char *attribute; /* the attribute's key in the document, or NULL */
    const char *hint;      /* what the user can do about a refusal, or NULL */
    bool may_end_soon;     /* The client should repeat the request for a moment. */
};

/* Reports an objection as its level demands. Returns false after rejecting the request, and true if the
 * review goes on. */
bool review_object(struct review *review, const struct objection *objection, const char *format, ...)
    PRINTF(3, 4);

/* Returns false if an objection of this level would only be counted or ignored, and counts it then. A rule
 * that may object to thousands of VIPs calls this before it composes a message. */
bool review_needs_message(struct review *review, enum objection_level level);

/* Returns an attribute's name as the user writes it: "--dev" in a command, and "'dev'" in a document. */
const char *review_spell_attribute(const struct review *review, const char *attribute);

/* Returns the table as it would be after the change. The first call copies the table. Returns NULL if the
 * table would reject the command, which the client then learns when the command is applied. */
const struct table *review_get_result(struct review *review);

/* Returns the settings as they would be after the change. */
const struct settings *review_get_settings(const struct review *review);

#endif
