/* Parses the output of `crm configure show` into the tree of a CIB. Each statement is one line, which a final
 * '\' continues:
 *
 *     primitive vip IPaddr2 params ip=10.0.0.50 cidr_netmask=24 op monitor interval=10s
 *     group web vip site
 *     location l1 web 100: node1
 *     location l2 web rule -inf: #uname eq node2
 *     colocation c1 inf: site web */

#include <string.h>

#include "import/pacemaker/pacemaker.h"

#define SECTION_KEYWORDS "params meta attributes op op_params op_meta operations utilization"

struct crm_statement
{
    int line;
    const char **words; /* the keyword, the id, and the rest; see cib_split_words() */
    size_t n_words;
};

struct crm_parser
{
    struct import *import;
    const char *file;
    struct xml_element *root;
    struct xml_element *nodes;
    struct xml_element *constraints;
    struct xml_element *options;
    struct xml_element *defaults;
    struct xml_element **resources; /* These are added to the tree last, when their containers are known. */
    size_t n_resources;
    struct name_index resource_positions;
};

static bool is_score_word(const char *word)
{
    size_t len = strlen(word);

    return len > 1 && word[len - 1] == ':';
}

/* Returns the text before the first ':', which is the id of "web:Promoted" and the score of "100:". */
static const char *copy_before_colon(struct import *import, const char *word)
{
    return IMPORT_COPY(import, word, strcspn(word, ":"));
}

/* Adds a word of the form "NAME=VALUE" or "$NAME=VALUE" to an element as an XML attribute. */
static void add_option_as_xml_attribute(struct import *import, struct xml_element *element, const char *word)
{
    word += strspn(word, "$");
    xml_add_attribute(import, element, IMPORT_COPY(import, word, strcspn(word, "=")),
                      string_skip_past(word, '='));
}

/* Adds the sections "params NAME=VALUE...", "meta ..." and so on, from word `first`, as sets of attributes.
 * Pairs before the first section keyword go into a set with the tag `default_tag`. */
static void parse_attribute_sections(struct import *import, const struct crm_statement *statement,
                                     size_t first, struct xml_element *owner, const char *default_tag)
{
    struct xml_element *set = xml_add_element(import, owner, default_tag, statement->line);

    for (size_t i = first; i < statement->n_words; i++) {
        const char *word = statement->words[i];

        if (word_list_contains("params attributes", word)) {
            set = xml_add_element(import, owner, "instance_attributes", statement->line);
        } else if (streq(word, "meta")) {
            set = xml_add_element(import, owner, "meta_attributes", statement->line);
        } else if (word_list_contains("op op_meta", word)) {
            set = xml_add_element(import, owner, "operations", statement->line);
        } else if (word_list_contains(SECTION_KEYWORDS, word)) {
            set = xml_add_element(import, NULL, "ignored", statement->line);
        } else if (streq(word, "rule")) {
            xml_add_element(import, set, "rule", statement->line);
        } else if (is_score_word(word) && set->first_child == NULL) {
            xml_add_attribute(import, set, "score", copy_before_colon(import, word));
        } else if (word[0] == '$') {
            add_option_as_xml_attribute(import, set, word);
        } else {
            cib_add_nvpair(import, set, word, statement->line);
        }
    }
}

/* Parses "node [NUMBER: | $id=ID] NAME[:TYPE] [attributes ...]". */
static void parse_node(struct crm_parser *parser, const struct crm_statement *statement)
{
    struct import *import = parser->import;
    struct xml_element *node = xml_add_element(import, parser->nodes, "node", statement->line);
    size_t name = is_score_word(statement->words[1]) || statement->words[1][0] == '$' ? 2 : 1;

    xml_add_attribute(import, node, "uname", copy_before_colon(import, statement->words[name]));
    parse_attribute_sections(import, statement, name + 1, node, "instance_attributes");
}

/* ------------------------------------------------------------------ resources */

static struct xml_element *add_resource(struct crm_parser *parser, const struct crm_statement *statement,
                                        const char *tag)
{
    struct import *import = parser->import;
    struct xml_element *resource = xml_add_element(import, NULL, tag, statement->line);

    xml_add_attribute(import, resource, "id", statement->words[1]);
    name_index_add(&import->arena, &parser->resource_positions, "", statement->words[1], parser->n_resources);
    APPEND(import, parser->resources, parser->n_resources, resource);
    return resource;
}

/* Parses "primitive ID [CLASS:[PROVIDER:]]TYPE ...", "primitive ID @TEMPLATE ..." or an rsc_template. */
static void parse_primitive(struct crm_parser *parser, const struct crm_statement *statement, const char *tag)
{
    struct import *import = parser->import;
    struct xml_element *primitive = add_resource(parser, statement, tag);
    const char *agent = statement->words[2];
    const char *colon = strrchr(agent, ':');

    if (agent[0] == '@') {
        xml_add_attribute(import, primitive, "template", agent + 1);
    } else {
        xml_add_attribute(import, primitive, "type", colon != NULL ? colon + 1 : agent);
        xml_add_attribute(import, primitive, "class",
                          colon != NULL ? IMPORT_COPY(import, agent, strcspn(agent, ":")) : "ocf");
    }
    parse_attribute_sections(import, statement, 3, primitive, "instance_attributes");
}

/* Parses "group ID MEMBER... [meta ...]", or a clone. A group holds primitives, and a clone also a group. */
static void parse_container(struct crm_parser *parser, const struct crm_statement *statement, const char *tag)
{
    struct xml_element *container = add_resource(parser, statement, tag);
    size_t i = 2;

    for (; i < statement->n_words && !word_list_contains(SECTION_KEYWORDS, statement->words[i]); i++) {
        size_t position = name_index_find(&parser->resource_positions, "", statement->words[i]);

        if (position == NAME_INDEX_NONE) {
            continue;
        }
        struct xml_element *member = parser->resources[position];
        bool fits = xml_has_tag(member, "primitive") || (xml_has_tag(member, "group") && streq(tag, "clone"));
        if (fits && member->parent == NULL) {
            xml_append_child(container, member);
        }
    }
    parse_attribute_sections(parser->import, statement, i, container, "meta_attributes");
}

/* Adds the outermost container of each resource to the tree, in the order of the primitives. */
static void attach_resources_to_tree(struct crm_parser *parser)
{
    struct xml_element *section = xml_add_element(parser->import, parser->root, "resources", 1);

    FOR_FIRST(resource, parser->resources, parser->n_resources) {
        struct xml_element *outermost = *resource;

        while (outermost->parent != NULL && outermost->parent != section) {
            outermost = outermost->parent;
        }
        if (outermost->parent == NULL) {
            xml_append_child(section, outermost);
        }
    }
}

/* ------------------------------------------------------------------ constraints */

/* Adds the resources in the words from `first` to before `end` to a constraint, as resource sets. Brackets
 * enclose a set that is not sequential, and a change of the role also begins a new set. */
static void parse_resource_sets(struct import *import, const struct crm_statement *statement, size_t first,
                                size_t end, struct xml_element *constraint)
{
    struct xml_element *set = NULL;
    const char *set_role = "";
    bool is_sequential = true;

    for (size_t i = first; i < end; i++) {
        const char *word = statement->words[i];
        const char *role = string_skip_past(word, ':');

        if (word_list_contains("( ) [ ] { }", word)) {
            is_sequential = !word_list_contains("( [", word);
            set = NULL;
            continue;
        }
        if (strchr(word, '=') != NULL) {
            add_option_as_xml_attribute(
                import, set != NULL && string_has_prefix(word, "sequential=") ? set : constraint, word);
            continue;
        }
        if (set == NULL || !streq(role, set_role)) {
            set = xml_add_element(import, constraint, "resource_set", statement->line);
            set_role = role;
            xml_add_attribute(import, set, "role", role);
            xml_add_attribute(import, set, "sequential", is_sequential ? "true" : "false");
        }
        xml_add_attribute(import, xml_add_element(import, set, "resource_ref", statement->line), "id",
                          copy_before_colon(import, word));
    }
}

/* Parses "rule [OPTION...] [SCORE:] EXPRESSION [and|or EXPRESSION]...", whose keyword is word `i`. Returns
 * the index of the word after the rule. */
static size_t parse_rule(struct import *import, const struct crm_statement *statement, size_t i,
                         struct xml_element *location)
{
    const char **words = statement->words;
    struct xml_element *rule = xml_add_element(import, location, "rule", statement->line);

    for (i++; strchr(words[i], '=') != NULL; i++) {
        add_option_as_xml_attribute(import, rule, words[i]);
    }
    if (!is_score_word(words[i])) {
        xml_add_attribute(import, rule, "score", "INFINITY");
    } else {
        /* A word that is neither a number nor infinite names a node attribute that holds the score. */
        bool is_number = cib_parse_score(words[i]) != 0 || words[i][0] == '0';

        xml_add_attribute(import, rule, is_number ? "score" : "score-attribute",
                          copy_before_colon(import, words[i]));
        i++;
    }
    while (i < statement->n_words && !streq(words[i], "rule")) {
        struct xml_element *expression = xml_add_element(import, rule, "expression", statement->line);
        const char *colon = strchr(words[i + 1], ':'); /* The operation may have a type, as in "string:eq". */

        xml_add_attribute(import, expression, "attribute", words[i]);
        xml_add_attribute(import, expression, "operation", colon != NULL ? colon + 1 : words[i + 1]);
        xml_add_attribute(import, expression, "value", words[i + 2]);
        while (i < statement->n_words && !word_list_contains("and or rule", words[i])) {
            i++;
        }
        if (word_list_contains("and or", words[i])) {
            xml_add_attribute(import, rule, "boolean-op", words[i]);
            i++;
        }
    }
    return i;
}

/* Parses "location ID RESOURCES [OPTION...] SCORE: NODE", in which rules may replace the score and the node.
 */
static void parse_location(struct crm_parser *parser, const struct crm_statement *statement)
{
    struct import *import = parser->import;
    const char **words = statement->words;
    struct xml_element *location =
        xml_add_element(import, parser->constraints, "rsc_location", statement->line);
    size_t i = 2;

    if (words[i][0] == '/') {
        xml_add_attribute(import, location, "rsc-pattern", words[i]);
        return;
    }
    while (i < statement->n_words && !is_score_word(words[i]) && !streq(words[i], "rule")) {
        i++;
    }
    parse_resource_sets(import, statement, 2, i, location);
    if (is_score_word(words[i])) {
        xml_add_attribute(import, location, "score", copy_before_colon(import, words[i]));
        xml_add_attribute(import, location, "node", words[i + 1]);
        return;
    }
    while (i < statement->n_words) {
        i = parse_rule(import, statement, i, location);
    }
}

/* Parses "colocation ID SCORE: DEPENDENT PRIMARY", or the form with resource sets. */
static void parse_colocation(struct crm_parser *parser, const struct crm_statement *statement)
{
    struct import *import = parser->import;
    const char **words = statement->words;
    struct xml_element *colocation =
        xml_add_element(import, parser->constraints, "rsc_colocation", statement->line);
    size_t end = 3;

    xml_add_attribute(import, colocation, "score", copy_before_colon(import, words[2]));
    while (end < statement->n_words && strpbrk(words[end], "=([{") == NULL) {
        end++;
    }
    if (end != 5 || (end < statement->n_words && strchr(words[end], '=') == NULL)) {
        parse_resource_sets(import, statement, 3, statement->n_words, colocation);
        return;
    }
    xml_add_attribute(import, colocation, "rsc", copy_before_colon(import, words[3]));
    xml_add_attribute(import, colocation, "rsc-role", string_skip_past(words[3], ':'));
    xml_add_attribute(import, colocation, "with-rsc", copy_before_colon(import, words[4]));
    xml_add_attribute(import, colocation, "with-rsc-role", string_skip_past(words[4], ':'));
}

/* Parses "tag ID: RESOURCE...". */
static void parse_tag(struct crm_parser *parser, const struct crm_statement *statement)
{
    struct import *import = parser->import;
    struct xml_element *tag = xml_add_element(import, parser->root, "tag", statement->line);

    xml_add_attribute(import, tag, "id", copy_before_colon(import, statement->words[1]));
    for (size_t i = 2; i < statement->n_words; i++) {
        xml_add_attribute(import, xml_add_element(import, tag, "obj_ref", statement->line), "id",
                          statement->words[i]);
    }
}

/* ------------------------------------------------------------------ statements */

/* Parses any statement except a group or a clone. */
static void parse_simple_statement(struct crm_parser *parser, const struct crm_statement *statement)
{
    struct import *import = parser->import;
    const char *keyword = statement->words[0];

    if (streq(keyword, "node")) {
        parse_node(parser, statement);
    } else if (streq(keyword, "primitive")) {
        parse_primitive(parser, statement, "primitive");
    } else if (streq(keyword, "rsc_template")) {
        parse_primitive(parser, statement, "template");
    } else if (streq(keyword, "location")) {
        parse_location(parser, statement);
    } else if (word_list_contains("colocation collocation", keyword)) {
        parse_colocation(parser, statement);
    } else if (streq(keyword, "order")) {
        struct xml_element *order =
            xml_add_element(import, parser->constraints, "rsc_order", statement->line);

        parse_resource_sets(import, statement, is_score_word(statement->words[2]) ? 3 : 2, statement->n_words,
                            order);
    } else if (streq(keyword, "tag")) {
        parse_tag(parser, statement);
    } else if (streq(keyword, "property")) {
        parse_attribute_sections(import, statement, 1, parser->options, "cluster_property_set");
    } else if (streq(keyword, "rsc_defaults")) {
        parse_attribute_sections(import, statement, 1, parser->defaults, "meta_attributes");
    } else if (streq(keyword, "op_defaults")) {
        parse_attribute_sections(import, statement, 1,
                                 xml_add_element(import, parser->root, keyword, statement->line),
                                 "meta_attributes");
    } else if (streq(keyword, "alert")) {
        xml_add_element(import, parser->root, keyword, statement->line);
    } else if (streq(keyword, "rsc_ticket")) {
        xml_add_element(import, parser->constraints, keyword, statement->line);
    } else if (!word_list_contains("group clone ms master fencing_topology role user acl_target acl_group",
                                   keyword)) {
        import_add_note(import, IMPORT_LOST, (struct place){parser->file, statement->line}, keyword,
                        "this statement is not imported. If it affects an address, import the output of "
                        "`cibadmin --query` instead");
    }
}

/* Joins continued lines, and splits them into words. Returns the statements, and their number in *ret_n. */
static const struct crm_statement *split_statements(struct import *import, const struct import_source *source,
                                                    size_t *ret_n)
{
    struct crm_statement *statements = NULL;
    struct text joined = {.arena = &import->arena};
    int first_line = 1;
    int n_lines = 0;

    *ret_n = 0;
    for (const char *line = source->bytes; *line != '\0'; line = string_skip_past(line, '\n')) {
        size_t len = strcspn(line, "\n");

        n_lines++;
        while (len > 0 && (line[len - 1] == ' ' || line[len - 1] == '\t')) {
            len--;
        }
        bool continues = len > 0 && line[len - 1] == '\\';
        text_append_bytes(&joined, line, continues ? len - 1 : len);
        text_append_bytes(&joined, " ", 1);
        if (continues) {
            continue;
        }
        struct crm_statement statement = {.line = first_line};
        statement.words = cib_split_words(import, text_get_string(&joined), &statement.n_words);
        if (statement.n_words > 1 && statement.words[0][0] != '#') {
            APPEND(import, statements, *ret_n, statement);
        }
        joined.len = 0;
        first_line = n_lines + 1;
    }
    if (joined.len > 0) {
        import_add_note(import, IMPORT_ERROR, (struct place){source->path, first_line}, "",
                        "the statement that starts here is incomplete: the file is truncated");
    }
    return statements;
}

const struct xml_element *crm_parse_source(struct import *import, const struct import_source *source)
{
    struct crm_parser parser = {
        .import = import, .file = source->path, .root = xml_add_element(import, NULL, "cib", 1)};
    size_t n;
    const struct crm_statement *statements = split_statements(import, source, &n);

    if (import->failed) {
        return NULL;
    }
    parser.options = xml_add_element(import, parser.root, "crm_config", 1);
    parser.nodes = xml_add_element(import, parser.root, "nodes", 1);
    parser.constraints = xml_add_element(import, parser.root, "constraints", 1);
    parser.defaults = xml_add_element(import, parser.root, "rsc_defaults", 1);

    /* A container may stand before its members, so the primitives are read first, then groups, then clones.
     */
    FOR_FIRST(statement, statements, n) {
        parse_simple_statement(&parser, statement);
    }
    FOR_FIRST(statement, statements, n) {
        if (streq(statement->words[0], "group")) {
            parse_container(&parser, statement, "group");
        }
    }
    FOR_FIRST(statement, statements, n) {
        if (word_list_contains("clone ms master", statement->words[0])) {
            parse_container(&parser, statement, "clone");
        }
    }
    attach_resources_to_tree(&parser);
    return parser.root;
}
