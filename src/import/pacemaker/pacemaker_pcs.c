/* Parses the output of `pcs config`, of versions 0.9 to 0.12, into the tree of a CIB. The output of
 * `pcs resource config` is the same without the heading. Indentation shows what belongs to what:
 *
 *     Resources:
 *       Group: web
 *         Resource: vip (class=ocf provider=heartbeat type=IPaddr2)
 *           Attributes: vip-instance_attributes
 *             ip=10.0.0.50
 *     Location Constraints:
 *       resource 'vip' prefers node 'node1' with score 50      since 0.11.6
 *       Resource: vip                                          before
 *         Enabled on: node1 (score:50)
 *     Colocation Constraints:
 *       resource 'vip' with resource 'web'                     since 0.11.6
 *         score=INFINITY
 *       vip with web (score:INFINITY)                          before */

#include <string.h>

#include "import/pacemaker/pacemaker.h"

#define RESOURCE_DEPTH_MAX 4 /* a clone, its group, a primitive, and a set of attributes */
#define RESOURCE_KEYWORDS "Resource: Group: Clone: Master: Bundle:"
#define ROLES "Started Stopped Promoted Unpromoted Master Slave"

enum pcs_section
{
    SECTION_RESOURCES = 0,
    SECTION_NODES,
    SECTION_NODE_ATTRIBUTES,
    SECTION_LOCATIONS,
    SECTION_COLOCATIONS,
    SECTION_ORDERS,
    SECTION_TICKETS,
    SECTION_DEFAULTS,
    SECTION_OPERATION_DEFAULTS,
    SECTION_OPTIONS,
    SECTION_ALERTS,
    SECTION_IGNORED,
};

struct pcs_line
{
    int number;
    size_t indent;
    const char **words; /* see cib_split_words() */
    size_t n_words;
};

/* An element to which the lines with a larger indentation belong. */
struct open_element
{
    struct xml_element *element;
    size_t indent;
};

struct pcs_parser
{
    struct import *import;
    const char *file;
    enum pcs_section section;
    struct xml_element *nodes;
    struct xml_element *resources;
    struct xml_element *constraints;
    struct xml_element *options;
    struct xml_element *defaults;
    struct xml_element *operation_defaults;
    struct xml_element *alerts;
    struct open_element open[RESOURCE_DEPTH_MAX];
    size_t n_open;
    struct xml_element *current; /* constraint or set of attributes that the next lines continue, or NULL */
    struct open_element rule;    /* rule that the next expressions belong to; its element may be NULL */
    const char *located;         /* resource that the next location lines are about, or NULL */
};

/* Returns the value in a word such as "(score:50)" or "type=IPaddr2)", or NULL if no word has this key. */
static const char *find_line_value(struct import *import, const struct pcs_line *line, const char *key)
{
    size_t len = strlen(key);

    FOR_FIRST(word, line->words, line->n_words) {
        const char *text = *word + strspn(*word, "(");

        if (strncmp(text, key, len) == 0 && (text[len] == ':' || text[len] == '=')) {
            return IMPORT_COPY(import, text + len + 1, strcspn(text + len + 1, ")"));
        }
    }
    return NULL;
}

/* Copies the values of those options that the conversion reads from a line to an element. */
static void copy_line_options(struct import *import, const struct pcs_line *line, struct xml_element *element)
{
    static const char *const KEYS[] = {"score",      "boolean-op",        "role", "rsc-role", "with-rsc-role",
                                       "sequential", "resource-discovery"};

    FOR_ALL(key, KEYS) {
        const char *value = find_line_value(import, line, *key);

        if (value != NULL) {
            xml_add_attribute(import, element, *key, value);
        }
    }
}

/* Returns the index of the first word that equals `wanted`, or line->n_words if there is none. */
static size_t find_word(const struct pcs_line *line, const char *wanted)
{
    size_t i = 0;

    while (i < line->n_words && !streq(line->words[i], wanted)) {
        i++;
    }
    return i;
}

static void add_nvpairs_from_line(struct import *import, const struct pcs_line *line, struct xml_element *set)
{
    FOR_FIRST(word, line->words, line->n_words) {
        cib_add_nvpair(import, set, *word, line->number);
    }
}

static void report_unread_line(const struct pcs_parser *parser, const struct pcs_line *line)
{
    import_add_note(parser->import, IMPORT_LOST, (struct place){parser->file, line->number}, line->words[0],
                    "this line is not imported. If it affects an address, import the output of `cibadmin "
                    "--query` instead");
}

/* ------------------------------------------------------------------ resources and options */

/* Returns the tag of the element that a line in the section of resources begins. */
static const char *choose_resource_tag(const struct pcs_line *line)
{
    static const struct
    {
        const char *keyword;
        const char *tag;
    } TAGS[] = {
        {"Resource:", "primitive"},  {"Group:", "group"},           {"Clone:", "clone"},
        {"Master:", "clone"},        {"Bundle:", "bundle"},         {"Attributes:", "instance_attributes"},
        {"Meta", "meta_attributes"}, {"Operations:", "operations"},
    };

    FOR_ALL(row, TAGS) {
        if (streq(line->words[0], row->keyword)) {
            return row->tag;
        }
    }
    return "ignored";
}

static bool is_attribute_set(const struct xml_element *element)
{
    return word_list_contains("instance_attributes meta_attributes operations", element->name);
}

static void parse_resource_line(struct pcs_parser *parser, const struct pcs_line *line)
{
    struct import *import = parser->import;
    const char *tag = choose_resource_tag(line);
    bool is_resource = word_list_contains(RESOURCE_KEYWORDS, line->words[0]);

    while (parser->n_open > 0) {
        const struct open_element *innermost = &parser->open[parser->n_open - 1];
        bool is_primitive = xml_has_tag(innermost->element, "primitive");

        /* Pasted text may have lost its indentation, so a primitive stays open until the next resource. */
        if (innermost->indent < line->indent && !(is_primitive && is_resource)) {
            break;
        }
        if (is_primitive && !is_resource && innermost->indent == line->indent) {
            break;
        }
        parser->n_open--;
    }
    struct xml_element *parent =
        parser->n_open > 0 ? parser->open[parser->n_open - 1].element : parser->resources;
    if (is_attribute_set(parent)) {
        if (streq(line->words[0], "Rule:")) {
            xml_add_element(import, parent, "rule", line->number);
        } else if (!streq(line->words[0], "Expression:")) {
            add_nvpairs_from_line(import, line, parent);
        }
        return;
    }
    if (xml_has_tag(parent, "ignored") || parser->n_open == RESOURCE_DEPTH_MAX) {
        return;
    }
    struct xml_element *element = xml_add_element(import, parent, tag, line->number);
    const char *type = find_line_value(import, line, "type");
    const char *class = find_line_value(import, line, "class");

    parser->open[parser->n_open++] = (struct open_element){element, line->indent};
    if (is_attribute_set(element)) {
        add_nvpairs_from_line(import, line, element);
    } else if (is_resource) {
        xml_add_attribute(import, element, "id", line->words[1]);
        xml_add_attribute(import, element, "type", type != NULL ? type : "");
        xml_add_attribute(import, element, "class", class != NULL ? class : "");
    }
}

/* Parses "NAME=VALUE" or "NAME: VALUE" among the cluster's options or the defaults of resources. */
static void parse_option_line(struct pcs_parser *parser, const struct pcs_line *line,
                              struct xml_element *owner, const char *set_tag)
{
    struct import *import = parser->import;
    const char *first = line->words[0];

    if (parser->current == NULL || streq(first, "Meta")) {
        parser->current = xml_add_element(import, owner, set_tag, line->number);
    }
    if (streq(first, "Rule:")) {
        xml_add_element(import, parser->current, "rule", line->number);
    } else if (line->n_words == 2 && strchr(first, ':') != NULL) {
        cib_add_nvpair(import, parser->current,
                       IMPORT_PRINT(import, "%.*s=%s", (int)strcspn(first, ":"), first, line->words[1]),
                       line->number);
    } else {
        add_nvpairs_from_line(import, line, parser->current);
    }
}

static struct xml_element *add_node(struct pcs_parser *parser, const char *word, int line)
{
    struct xml_element *node = xml_add_element(parser->import, parser->nodes, "node", line);

    xml_add_attribute(parser->import, node, "uname", IMPORT_COPY(parser->import, word, strcspn(word, ":")));
    return node;
}

/* ------------------------------------------------------------------ constraints */

static struct xml_element *add_constraint(struct pcs_parser *parser, const char *tag,
                                          const struct pcs_line *line)
{
    parser->current = xml_add_element(parser->import, parser->constraints, tag, line->number);
    parser->rule.element = NULL;
    return parser->current;
}

static struct xml_element *add_location(struct pcs_parser *parser, const struct pcs_line *line)
{
    struct xml_element *location = add_constraint(parser, "rsc_location", line);

    xml_add_attribute(parser->import, location, "rsc", parser->located);
    return location;
}

/* Parses "Rule: OPTION..." or "Expression: ATTRIBUTE OPERATION VALUE". */
static void parse_rule_line(struct pcs_parser *parser, const struct pcs_line *line)
{
    struct import *import = parser->import;
    struct xml_element *rule = parser->rule.element;
    bool is_in_rule = rule != NULL && line->indent > parser->rule.indent;

    if (is_in_rule) {
        /* Anything but an expression, such as a nested rule, makes the rule unreadable for the conversion. */
        struct xml_element *child = xml_add_element(
            import, rule, streq(line->words[0], "Expression:") ? "expression" : "other", line->number);
        bool has_type = word_list_contains("string integer number version", line->words[3]);

        xml_add_attribute(import, child, "attribute", line->words[1]);
        xml_add_attribute(import, child, "operation", line->words[2]);
        xml_add_attribute(import, child, "value", has_type ? line->words[4] : line->words[3]);
        return;
    }
    if (parser->current == NULL) {
        add_location(parser, line);
    }
    rule = xml_add_element(import, parser->current, "rule", line->number);
    copy_line_options(import, line, rule);
    parser->rule = (struct open_element){rule, line->indent};
}

/* Parses "[ROLE] resource 'ID' [prefers|avoids node 'NODE' with score SCORE]". */
static void parse_location_preference(struct pcs_parser *parser, const struct pcs_line *line, size_t resource)
{
    struct import *import = parser->import;
    const char **words = line->words + resource;

    parser->located = words[1];
    struct xml_element *location = add_location(parser, line);
    if (resource > 0) {
        xml_add_attribute(import, location, "role", line->words[0]);
    }
    if (!word_list_contains("prefers avoids", words[2]) || !streq(words[3], "node")) {
        return;
    }
    size_t score_word = find_word(line, "score");
    int score = score_word < line->n_words ? cib_parse_score(line->words[score_word + 1]) : SCORE_INFINITY;
    xml_add_attribute(import, location, "node", words[4]);
    xml_add_attribute(import, location, "score",
                      IMPORT_PRINT(import, "%d", streq(words[2], "avoids") ? -score : score));
}

/* Parses "Enabled on: NODE (score:50)", "Disabled on: ..." or "Node: NODE (score:50)". */
static void parse_location_node_line(struct pcs_parser *parser, const struct pcs_line *line)
{
    const char *node = streq(line->words[0], "Node:") ? line->words[1] : line->words[2];

    if (node[0] == '\0') {
        return;
    }
    struct xml_element *location = add_location(parser, line);
    xml_add_attribute(parser->import, location, "node", node);
    copy_line_options(parser->import, line, location);
    parser->current = NULL;
}

static void parse_location_line(struct pcs_parser *parser, const struct pcs_line *line)
{
    const char **words = line->words;
    size_t resource = word_list_contains(ROLES, words[0]) ? 1 : 0;

    if (strcasecmp(words[resource], "resource") == 0 &&
        word_list_contains("pattern pattern: Sets:", words[resource + 1])) {
        xml_add_attribute(parser->import, add_constraint(parser, "rsc_location", line), "rsc-pattern", "");
        parser->located = NULL;
    } else if (streq(words[resource], "resource")) {
        parse_location_preference(parser, line, resource);
    } else if (streq(words[0], "Resource:")) {
        parser->located = words[1];
        parser->current = NULL;
        parser->rule.element = NULL;
    } else if (parser->located == NULL) {
        if (parser->current == NULL) {
            report_unread_line(parser, line);
        }
    } else if (streq(words[0], "Rule:") ||
               (parser->rule.element != NULL && line->indent > parser->rule.indent)) {
        parse_rule_line(parser, line);
    } else if (word_list_contains("Enabled Disabled Node:", words[0])) {
        parse_location_node_line(parser, line);
    } else if (streq(words[0], "Constraint:")) {
        copy_line_options(parser->import, line, add_location(parser, line));
    } else if (parser->current != NULL && strchr(words[0], '=') != NULL) {
        copy_line_options(parser->import, line, parser->current);
    } else if (!streq(words[0], "Rules:")) {
        report_unread_line(parser, line);
    }
}

/* Parses "set ID... OPTION... [set ...] setoptions OPTION...", or "Resources: 'ID', 'ID'". */
static void parse_constraint_resource_sets(struct import *import, const struct pcs_line *line,
                                           struct xml_element *constraint)
{
    struct xml_element *set = NULL;

    FOR_FIRST(word, line->words, line->n_words) {
        const char *text = *word;

        if (word_list_contains("set Resources:", text)) {
            set = xml_add_element(import, constraint, "resource_set", line->number);
        } else if (streq(text, "setoptions")) {
            set = NULL;
        } else if (strchr(text, '=') != NULL) {
            xml_add_attribute(import, set != NULL ? set : constraint,
                              IMPORT_COPY(import, text, strcspn(text, "=")), string_skip_past(text, '='));
        } else if (set != NULL && strpbrk(text, "()") == NULL) {
            xml_add_attribute(import, xml_add_element(import, set, "resource_ref", line->number), "id",
                              IMPORT_COPY(import, text, strcspn(text, ",")));
        }
    }
}

/* Parses a line that belongs to a colocation or an order with resource sets, or that has only options.
 * Returns false if the line is of neither kind. */
static bool parse_set_or_option_line(struct pcs_parser *parser, const struct pcs_line *line, const char *tag)
{
    const char *first = line->words[0];
    struct xml_element *current = parser->current;

    if (streq(first, "Set")) {
        add_constraint(parser, tag, line);
    } else if (streq(first, "set")) {
        parse_constraint_resource_sets(parser->import, line, add_constraint(parser, tag, line));
    } else if (current != NULL && streq(first, "Resources:")) {
        parse_constraint_resource_sets(parser->import, line, current);
    } else if (current != NULL && strchr(first, '=') != NULL) {
        copy_line_options(parser->import, line, current->last_child != NULL ? current->last_child : current);
    } else {
        return streq(first, "Resource") && word_list_contains("Set: Sets:", line->words[1]);
    }
    return true;
}

/* Sets an attribute of a constraint to the id in "[ROLE | ACTION] [resource] ID", which begins at `words`.
 * Returns the role or action, or NULL if there is none. */
static const char *parse_resource_reference(struct import *import, const char *const *words,
                                            struct xml_element *constraint, const char *attribute)
{
    const char *qualifier = NULL;

    if (word_list_contains(ROLES " start stop promote demote", words[0])) {
        qualifier = words[0];
        words++;
    }
    xml_add_attribute(import, constraint, attribute, streq(words[0], "resource") ? words[1] : words[0]);
    return qualifier;
}

static void parse_colocation_line(struct pcs_parser *parser, const struct pcs_line *line)
{
    struct import *import = parser->import;
    size_t with = find_word(line, "with");

    if (parse_set_or_option_line(parser, line, "rsc_colocation")) {
        return;
    }
    if (with == line->n_words) {
        report_unread_line(parser, line);
        return;
    }
    struct xml_element *colocation = add_constraint(parser, "rsc_colocation", line);
    const char *dependent_role = parse_resource_reference(import, line->words, colocation, "rsc");
    const char *primary_role =
        parse_resource_reference(import, line->words + with + 1, colocation, "with-rsc");

    xml_add_attribute(import, colocation, "rsc-role", dependent_role != NULL ? dependent_role : "");
    xml_add_attribute(import, colocation, "with-rsc-role", primary_role != NULL ? primary_role : "");
    xml_add_attribute(import, colocation, "score", "INFINITY");
    copy_line_options(import, line, colocation);
}

static void parse_order_line(struct pcs_parser *parser, const struct pcs_line *line)
{
    size_t then = find_word(line, "then");

    if (parse_set_or_option_line(parser, line, "rsc_order")) {
        return;
    }
    if (then == line->n_words) {
        report_unread_line(parser, line);
        return;
    }
    struct xml_element *order = add_constraint(parser, "rsc_order", line);
    parse_resource_reference(parser->import, line->words, order, "first");
    parse_resource_reference(parser->import, line->words + then + 1, order, "then");
}

/* ------------------------------------------------------------------ sections */

/* Begins a new section if the line is a heading. Returns whether it is one. */
static bool parse_heading(struct pcs_parser *parser, const struct pcs_line *line)
{
    static const struct
    {
        const char *first_words;
        const char *second_words;
        enum pcs_section section;
    } HEADINGS[] = {
        {"Pacemaker Corosync", "Nodes:", SECTION_NODES},
        {"Node", "Attributes:", SECTION_NODE_ATTRIBUTES},
        {"Location", "Constraints: Set", SECTION_LOCATIONS},
        {"Colocation", "Constraints: Set", SECTION_COLOCATIONS},
        {"Order Ordering", "Constraints: Set", SECTION_ORDERS},
        {"Ticket", "Constraints: Set", SECTION_TICKETS},
        {"Resources", "Defaults:", SECTION_DEFAULTS},
        {"Operations", "Defaults:", SECTION_OPERATION_DEFAULTS},
        {"Cluster", "Properties:", SECTION_OPTIONS},
    };
    const char **words = line->words;
    enum pcs_section section = streq(words[0], "Resources:") ? SECTION_RESOURCES : SECTION_IGNORED;

    if (streq(words[0], "Alerts:")) {
        section = SECTION_ALERTS;
    }
    FOR_ALL(heading, HEADINGS) {
        if (word_list_contains(heading->first_words, words[0]) &&
            word_list_contains(heading->second_words, words[1])) {
            section = heading->section;
        }
    }
    if (section == SECTION_IGNORED || section == SECTION_RESOURCES) {
        if (line->indent > 0 ||
            word_list_contains(RESOURCE_KEYWORDS " Attributes: Meta Operations:", words[0])) {
            return false;
        }
    }
    parser->section = section;
    parser->n_open = 0;
    parser->current = NULL;
    parser->rule.element = NULL;
    parser->located = NULL;
    return true;
}

static void parse_section_line(struct pcs_parser *parser, const struct pcs_line *line)
{
    struct import *import = parser->import;

    switch (parser->section) {
    case SECTION_RESOURCES:
        parse_resource_line(parser, line);
        break;
    case SECTION_NODES:
        FOR_FIRST(word, line->words, line->n_words) {
            add_node(parser, *word, line->number);
        }
        break;
    case SECTION_NODE_ATTRIBUTES:
        add_nvpairs_from_line(import, line,
                              xml_add_element(import, add_node(parser, line->words[0], line->number),
                                              "instance_attributes", line->number));
        break;
    case SECTION_LOCATIONS:
        parse_location_line(parser, line);
        break;
    case SECTION_COLOCATIONS:
        parse_colocation_line(parser, line);
        break;
    case SECTION_ORDERS:
        parse_order_line(parser, line);
        break;
    case SECTION_TICKETS:
        add_constraint(parser, "rsc_ticket", line);
        break;
    case SECTION_DEFAULTS:
        parse_option_line(parser, line, parser->defaults, "meta_attributes");
        break;
    case SECTION_OPERATION_DEFAULTS:
        parse_option_line(parser, line, parser->operation_defaults, "meta_attributes");
        break;
    case SECTION_ALERTS:
        if (streq(line->words[0], "Alert:")) {
            xml_add_element(import, parser->alerts, "alert", line->number);
        }
        break;
    case SECTION_OPTIONS:
        parse_option_line(parser, line, parser->options, "cluster_property_set");
        break;
    case SECTION_IGNORED:
        break;
    }
}

const struct xml_element *pcs_parse_source(struct import *import, const struct import_source *source)
{
    struct xml_element *root = xml_add_element(import, NULL, "cib", 1);
    struct pcs_parser parser = {.import = import, .file = source->path};
    struct pcs_line line = {0};

    parser.options = xml_add_element(import, root, "crm_config", 1);
    parser.nodes = xml_add_element(import, root, "nodes", 1);
    parser.resources = xml_add_element(import, root, "resources", 1);
    parser.constraints = xml_add_element(import, root, "constraints", 1);
    parser.defaults = xml_add_element(import, root, "rsc_defaults", 1);
    parser.operation_defaults = xml_add_element(import, root, "op_defaults", 1);
    parser.alerts = xml_add_element(import, root, "alerts", 1);
    for (const char *text = source->bytes; *text != '\0'; text = string_skip_past(text, '\n')) {
        line.number++;
        line.indent = cib_measure_indent(text);
        line.words = cib_split_words(import, IMPORT_COPY(import, text, strcspn(text, "\n")), &line.n_words);
        if (line.n_words > 0 && !parse_heading(&parser, &line)) {
            parse_section_line(&parser, &line);
        }
    }
    return root;
}
