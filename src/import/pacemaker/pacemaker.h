#ifndef VIPD_IMPORT_PACEMAKER_H
#define VIPD_IMPORT_PACEMAKER_H

/* The import of Pacemaker's configuration, the CIB. Every notation first becomes the same tree of elements:
 *
 *     xml.c                    parses the output of `cibadmin --query`
 *     pacemaker_pcs.c          parses the output of `pcs config`
 *     pacemaker_crm.c          parses the output of `crm configure show`
 *     pacemaker_resource.c     reads the nodes, options and resources from the tree
 *     pacemaker_constraint.c   reads the constraints
 *     pacemaker_service.c      converts the resources that are no addresses
 *     pacemaker.c              converts the result to VIPs and groups
 *
 * A failover unit is a set of resources that run on the same node, because of a group or a colocation. */

#include "import/disjoint_sets.h"
#include "import/pacemaker/xml.h"

#define SCORE_INFINITY 1000000 /* Pacemaker's value for the score INFINITY */

/* The combined location constraints of a resource or of a failover unit. */
struct location_scores
{
    int by_node[NODES_MAX];
    uint64_t banned_nodes;  /* nodes that have a constraint with the score -INFINITY */
    uint64_t enabled_nodes; /* nodes that have a constraint whose score is not negative */
};

/* A primitive, group, clone, bundle or template. */
struct cib_resource
{
    const struct xml_element *element;
    const char *name;
    size_t parent;        /* index of the group or clone that contains the resource, or NAME_INDEX_NONE */
    size_t end;           /* index after the last resource that this one contains */
    bool is_multiple;     /* The resource is a clone or a bundle, or a part of one. */
    bool is_address;      /* The resource becomes a VIP. */
    bool has_address;     /* The resource, or one that it contains, becomes a VIP. */
    struct prefix prefix; /* valid if is_address is set */
    const char *dev;      /* interface of the address, or NULL */
    size_t vip;           /* index of the address's VIP in draft.vips */
    struct location_scores *scores; /* scores of the failover unit that this resource identifies, or NULL */
};

struct cib
{
    struct import *import;
    const char *file;
    const struct xml_element *root;
    struct cib_resource *resources; /* in the order of the tree, so a resource precedes its members */
    size_t n_resources;
    struct name_index resource_positions; /* position in `resources`, by the resource's id */
    const struct xml_element **elements;  /* all elements that have an id, and all name-value pairs */
    size_t n_elements;
    struct name_index element_positions; /* position in `elements`, by id or by owner and name */
    const struct xml_element **constraints;
    size_t n_constraints;
    struct disjoint_sets units; /* the failover units, as sets of indexes in `resources` */
    size_t n_systemd_units;     /* how many resources have become systemd units of VIPs */
    size_t n_unsticky_units;    /* how many failover units have neither stickiness nor a preferred node */
    bool lists_nodes; /* The file has the list of nodes. Otherwise only those in constraints are known. */
    bool is_opt_in; /* A resource runs only where a location constraint enables it (symmetric-cluster=false).
                     */
};

/* ------------------------------------------------------------------ pacemaker_resource.c */

/* Adds the CIB's nodes to the draft, and collects its resources and constraints in `cib`. */
void cib_read_resources(struct cib *cib);

/* Returns the resource that has this id, or NULL. */
struct cib_resource *cib_find_resource(const struct cib *cib, const char *id);

/* Returns the element that has this id, or NULL. */
const struct xml_element *cib_find_element(const struct cib *cib, const char *id);

/* Returns the type of a primitive's agent, such as "IPaddr2". */
const char *cib_get_agent_type(const struct cib *cib, const struct cib_resource *resource);

/* Returns the class of a primitive's agent, such as "ocf" or "systemd". */
const char *cib_get_agent_class(const struct cib *cib, const struct cib_resource *resource);

/* Returns a parameter that a resource has itself or from its template, or "" if it is not set. */
const char *cib_get_parameter(const struct cib *cib, const struct cib_resource *resource, const char *name);

/* Returns a meta attribute that a resource has itself, or inherits from its template, its group, its clone or
 * the cluster's defaults. Returns "" if the attribute is not set. */
const char *cib_get_meta_attribute(const struct cib *cib, const struct cib_resource *resource,
                                   const char *name);

/* Returns the file and line of an element. */
struct place cib_get_element_file_and_line(const struct cib *cib, const struct xml_element *element);

/* Reports an `on-fail` among the operations of `owner`, which is a primitive, a template or op_defaults. */
void cib_report_failure_policy(const struct cib *cib, const struct xml_element *owner);

/* Parses a score such as "50", "INFINITY" or "-inf". Returns 0 for an invalid score. */
int cib_parse_score(const char *text);

/* Returns whether `text` is one of Pacemaker's words for false. */
bool cib_is_false(const char *text);

/* ------------------------------------------------------------------ pacemaker_constraint.c */

/* Builds cib->units from the groups and the positive colocations, and sums up each unit's location scores. */
void cib_read_placement_constraints(struct cib *cib);

/* Converts negative colocations to `apart-from`. The draft must have the VIPs already. */
void cib_read_negative_colocations(struct cib *cib);

/* ------------------------------------------------------------------ pacemaker_service.c */

/* Converts the systemd services that run with an address to the attribute `unit` of that VIP, and reports the
 * other resources. The draft must have the VIPs already. */
void cib_convert_services(struct cib *cib);

/* -------------------------------------------------------------- Parsers for the output of `pcs` and `crm` */

/* Each function parses one notation. It returns the root of the equivalent CIB, or NULL after an error note.
 */
const struct xml_element *pcs_parse_source(struct import *import, const struct import_source *source);
const struct xml_element *crm_parse_source(struct import *import, const struct import_source *source);

/* Splits a line at blanks, and removes the quotes. Returns the words, followed by four empty strings so that
 * a parser can look ahead, and stores their number in *ret_n. */
const char **cib_split_words(struct import *import, const char *line, size_t *ret_n);

/* Returns the number of blanks with which a line begins. */
size_t cib_measure_indent(const char *line);

/* Adds the word "NAME=VALUE" to a set of attributes as an nvpair element. Ignores any other word. */
void cib_add_nvpair(struct import *import, struct xml_element *set, const char *word, int line);

#endif
