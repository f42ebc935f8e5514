#ifndef VIPD_TABLE_OBJECT_H
#define VIPD_TABLE_OBJECT_H

/* The kinds of named objects in the table (docs/design/changes.md#kinds-of-object). An object's slot is its
 * index in the table's array for its kind. */

#include "table/format.h"
#include "table/table.h"

struct apply;
struct attribute;

enum object_kind : uint32_t
{
    /* The plain kinds come first, and their values are stored. A change replaces the whole definition of such
     * an object. */
    OBJECT_CHECK = 0,
    OBJECT_SERVICE,
    OBJECT_NOTIFICATION,

    OBJECT_VIP,
    OBJECT_NODE,
    OBJECT_GROUP,
};
#define OBJECT_PLAIN_KINDS_N OBJECT_VIP
#define OBJECT_KINDS_N (OBJECT_GROUP + 1)

/* No plain kind has more slots. */
#define OBJECT_PLAIN_SLOTS_MAX MAX(SERVICES_MAX, MAX(CHECKS_MAX, RECEIVERS_MAX))

/* No COMMAND_APPLY has more items of plain kinds. */
#define OBJECT_ITEMS_MAX (OBJECT_PLAIN_KINDS_N * 2 * OBJECT_PLAIN_SLOTS_MAX)

/* Declares `kind`, and moves it over the plain kinds. */
#define FOR_PLAIN_KINDS(kind) for (enum object_kind kind = 0; kind < OBJECT_PLAIN_KINDS_N; kind++)

/* The definition of a plain object. The object's struct in the table begins with one of these members. */
union object_spec
{
    char name[NAME_SIZE]; /* Every member begins with the name. */
    struct check_spec check;
    struct service service;
    struct receiver receiver;
};

/* The addition, change or deletion of one plain object in a COMMAND_APPLY. */
struct object_item
{
    uint8_t slot; /* Only a check has it, because VIPs in the same command refer to the check by its slot. */
    bool gone;    /* The object is deleted, and only its name counts. */
    union object_spec spec;
};

struct object_list
{
    uint32_t n;
    const struct object_item *items; /* sorted by slot and then by name, so that none occurs twice */
};

struct object_type
{
    const char *name;    /* the kind's name in messages and replies */
    const char *command; /* the kind's command in vipctl, and the prefix of its operations */
    const char *section; /* the kind's section of the cluster document */
    uint32_t since;      /* the first data format that has the kind */

    size_t first_name_offset; /* the offset in struct table of the name in slot 0 */
    size_t object_size;
    int n_slots;
    size_t end_offset; /* the offset in struct table of an int that follows the last used slot, or 0 */

    const struct attribute *rows;
    const int *n_rows;

    /* Only plain kinds have the remaining members. A `spec` is the kind's member of union object_spec. */
    size_t spec_size;
    bool can_be_renamed;   /* This needs a table command of the kind's own (object_command.h). */
    size_t changed_offset; /* the offset in the object's struct of the log index of its last change */
    size_t manager_offset; /* the offset in `spec` of the attribute `managed-by`, or 0 if the kind lacks it */
    void (*init)(union object_spec *ret);
    bool (*is_equal)(const void *spec, const void *other); /* It ignores names and state. */

    /* These return false after setting the outcome. All but the first are optional. */
    bool (*validate)(const struct apply *apply, const void *spec);
    bool (*validate_pair)(const struct apply *apply, const void *spec, const void *other);
    bool (*validate_against_document)(const struct apply *apply, const void *spec);

    /* This optional function returns the name of something that refers to the object, or NULL. */
    const char *(*find_user)(const struct table *table, int slot);

    /* These write the history. `store` keeps the object's state, and returns whether anything has changed. */
    bool (*store)(const struct apply *apply, int slot, const void *spec);
    void (*remove)(const struct apply *apply, int slot);
};

const struct object_type *object_get_type(enum object_kind kind);

/* Returns the number of slots below which all objects of the kind lie. */
int object_get_slots_end(const struct table *table, enum object_kind kind);

/* Returns the name in a slot. For every kind except nodes, that is also the start of the object's struct. */
const char *object_get_name(const struct table *table, enum object_kind kind, int slot);

/* Returns the struct in a slot of a plain kind or a group, for the caller to fill. The end of the used slots
 * then lies beyond it. */
void *object_claim_slot(struct table *table, enum object_kind kind, int slot);

bool object_exists(const struct table *table, enum object_kind kind, int slot);

/* Returns the value of `managed-by` in the definition of a plain object, or "". */
const char *object_get_manager_of_spec(enum object_kind kind, const void *spec);

/* Returns the program that owns the object in a slot (table/managed.h), or "". */
const char *object_get_manager(const struct table *table, enum object_kind kind, int slot);

/* Returns whether the slot has an object that a program owns. `slot` may be SLOT_NONE. */
bool object_is_managed(const struct table *table, enum object_kind kind, int slot);

/* Returns whether the slot has an object that belongs to the configuration. Only such an object is exported,
 * is deleted by a document that omits it, and makes a new revision when it changes. */
bool object_is_configuration(const struct table *table, enum object_kind kind, int slot);

/* Returns the slot of the object with exactly this name, or SLOT_NONE. It searches all slots. */
int object_find_slot(const struct table *table, enum object_kind kind, const char *name);

/* Returns the struct of the plain object or group `name`, or NULL. */
const void *object_find(const struct table *table, enum object_kind kind, const char *name);

/* Returns the log index of the last change of a plain object. */
uint64_t object_get_changed_index(const struct table *table, enum object_kind kind, int slot);

#endif
