#ifndef VIPD_DAEMON_CLUSTER_DOCUMENT_H
#define VIPD_DAEMON_CLUSTER_DOCUMENT_H

/* The cluster's document (docs/reference/cluster-document.md): read from YAML into what the table shall say, compared with what it
 * says, written from it. The keys are the rows of table/attribute/attribute.c. What a request gives is read by the same functions.
 *
 * Files: cluster_name.c names; cluster_read.c the sections; cluster_judge.c slots and changes;
 * cluster_write.c the document as text; cluster_value.c single values; cluster_objects.c the sections of plain objects; cluster_services.c what
 * is special about services. */

#include "base/buffer.h"
#include "document/config_schema.h"
#include "table/attribute/type.h"
#include "wire/control.h"

/* A reader that collects errors keeps an invalid VIP, so that references to it cause no further errors. The VIP has only its name then, and
 * its address if that is usable. */
struct wanted_vip
{
    struct vip_item item; /* cluster_judge() settles slot and set */
    const struct document_node *at; /* its map; ->key is its name */
    bool is_invalid;
};

/* A VIP as a request gives it. */
struct given_vip
{
    uint32_t set; /* enum vip_set */
    struct vip_spec spec;
};

struct wanted_group
{
    struct group group;
    const struct document_node *at;
};

struct wanted_object
{
    union object_spec spec;
    uint8_t slot; /* of a check: the one that it has or gets */
    bool is_invalid; /* Its error has been collected, and only its name counts. */
    const struct document_node *at;
};

/* The section of one plain kind of object. */
struct wanted_section
{
    bool is_given;
    int n;
    struct wanted_object objects[OBJECT_PLAIN_SLOTS_MAX];
    struct object_item changes[2 * OBJECT_PLAIN_SLOTS_MAX]; /* All objects may get other names. */
};

/* What a document says. Sections that it does not have stay as they are. Large: the caller allocates it once. */
struct cluster_document
{
    bool has_settings, has_voters, has_nodes, has_groups, has_vips;
    uint16_t capacities[NODES_MAX]; /* by slot, 0 = the default */
    struct settings settings;
    struct voting voting;
    int n_groups;
    struct wanted_group groups[GROUPS_IN_USE_MAX];
    uint32_t n_vips;
    struct wanted_vip vips[VIPS_MAX]; /* in the order of their names once read */
    struct vip_texts texts[VIPS_MAX]; /* the strings of those VIPs that have any, in the order of the document */
    uint16_t by_slot[VIPS_MAX]; /* index into vips of the VIP that has or gets the slot */
    struct wanted_section sections[OBJECT_PLAIN_KINDS_N];
    /* by cluster_judge(): what is to be changed */
    struct apply_command changes; /* its lists are these: */
    struct vip_item items[VIPS_MAX];
    struct move deletes[VIPS_MAX];
    struct group changed_groups[GROUPS_MAX];
    struct node_item changed_nodes[NODES_MAX];
};

/* These: 0, or a negative errno with the message in config.error, its cause and hint. */
[[nodiscard]] int cluster_read(struct cluster_reader *reader);
[[nodiscard]] int cluster_judge(struct cluster_reader *reader);

/* One object of a map, which may be what a request gives: then reader->into is NULL. What the map leaves out stays as it is. `into`: a struct given_vip (one to
 * be changed has its address; `set` becomes which attributes were given), check_spec, service, receiver, cluster_settings. */
typedef int cluster_reads(struct cluster_reader *reader, const struct document_node *map, void *into);
int cluster_read_vip(struct cluster_reader *reader, const struct document_node *map, void *into);
int cluster_read_check(struct cluster_reader *reader, const struct document_node *map, void *into);
int cluster_read_service(struct cluster_reader *reader, const struct document_node *map, void *into);
int cluster_read_receiver(struct cluster_reader *reader, const struct document_node *map, void *into);
int cluster_read_settings(struct cluster_reader *reader, const struct document_node *map, void *into);
/* Returns the function that reads an object of a plain kind into its union object_spec. */
cluster_reads *cluster_get_object_reader(enum object_kind kind);
struct cluster_settings
{
    struct settings settings;
    struct voting voting; /* `voters`, in a request */
};

/* Returns the settings that an export leaves out, and that `apply --prune` gives to those that a document omits. */
struct settings cluster_get_default_settings(const struct table *table);

/* Returns the values of the settings that the document omits, which depend on reader->omission. */
struct settings cluster_get_omitted_settings(const struct cluster_reader *reader);

/* Whether it changes anything. */
bool cluster_changes(const struct apply_command *apply);

/* The value of a key of a VIP or group as it stands in the document, or the map itself. */
const struct document_node *cluster_place(const struct document_node *map, const char *key);

/* ------------------------------------------------------------------ as text (cluster_write.c, cluster_value.c) */

struct cluster_text
{
    struct buffer to;
    bool hides; /* what may be a secret in the URLs of webhooks */
    const struct settings *defaults; /* Unless this is NULL, settings with these values are left out. */
    bool is_file; /* a long map takes two lines, to fit a terminal, and an address of IPv6 has quotes */
    /* Whose names values have: of the table, or, where a document is given, of that */
    const struct table *table;
    const struct cluster_document *document;
};

#define CLUSTER_VALUE_SIZE 4608 /* of one attribute's text */

/* What the table says of a VIP, as a document would. */
void cluster_spec(const struct table *table, int slot, struct vip_spec *ret);
/* Attributes in which two VIPs differ (enum vip_set); names of groups and sets count, not their order. */
uint32_t cluster_differ(const struct vip_spec *a, const struct vip_spec *b);
/* The names that VIPs and checks have in the table, or, where a document with such is given, by that. */
const char *cluster_vip_name(const struct table *table, const struct cluster_document *document, int slot);
const char *cluster_check_name(const struct table *table, const struct cluster_document *document, int slot);
/* The value that the row has in `of`, the struct of its object (struct vip_spec, check_spec, group, settings, ...; NULL: there is none), as in a
 * document; "" for the default. */
void cluster_value(const struct table *table, const struct cluster_document *document, const struct attribute *row, const void *of,
    char ret[CLUSTER_VALUE_SIZE]);

/* The whole of the table as a document. */
void cluster_write(const struct table *table, struct cluster_text *text);

/* Pieces of a document: a name or an address, in quotes where YAML would take it for something else; a value, the default as well; a map of the attributes
 * that are not the default. */
void cluster_put_word(struct buffer *to, const char *word);
void cluster_put_value(struct cluster_text *text, const struct attribute *row, const void *of);
void cluster_put_attributes(struct cluster_text *text, const struct attribute rows[], int n, const void *of);
/* Whatever has a slot is written in the order of names, so that equal clusters have equal texts. */
void cluster_sort_names(const char *names[], size_t n);

#endif
