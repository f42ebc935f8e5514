/* Reads the constraints of a CIB.
 *
 * Groups and positive colocations put resources into one failover unit. A service is a member like an
 * address: two addresses that are colocated with one service move together, and Pacemaker counts the
 * service's location scores when it places them. */

#include <string.h>

#include "import/pacemaker/pacemaker.h"

#define RULE_DEPTH_MAX 8
#define TAG_MEMBERS_MAX 1024
#define ADVICE_UNSUPPORTED_FORM                                                                              \
    "set a group, `prefer`, `nodes` or a check on the affected VIPs (for example, `ping: gateway` instead "  \
    "of pingd)"

/* A resource as a constraint names it. */
struct resource_reference
{
    struct cib_resource *resource; /* NULL if the CIB has no such resource */
    const char *id;
    const char *role;
};

/* The function that handles each pair of resources of a colocation. */
typedef void colocation_fn(struct cib *cib, struct resource_reference dependent,
                           struct resource_reference primary, int score, struct place at);

static struct resource_reference make_resource_reference(const struct cib *cib, const char *id,
                                                         const char *role)
{
    return (struct resource_reference){.resource = cib_find_resource(cib, id), .id = id, .role = role};
}

static bool refers_to_address(struct resource_reference reference)
{
    return reference.resource != NULL && reference.resource->has_address;
}

static bool is_promoted_role(const char *role)
{
    return strcasecmp(role, "Promoted") == 0 || strcasecmp(role, "Master") == 0;
}

static size_t find_failover_unit(struct cib *cib, const struct cib_resource *resource)
{
    return disjoint_sets_find(&cib->units, (size_t)(resource - cib->resources));
}

/* Returns an attribute of a constraint, which had the name `old_name` before Pacemaker 1.0. */
static const char *get_renamed_attribute(const struct xml_element *constraint, const char *name,
                                         const char *old_name)
{
    const char *value = xml_find_attribute(constraint, name);

    return value != NULL ? value : xml_get_attribute(constraint, old_name);
}

/* ------------------------------------------------------------------ colocations */

/* Passes the pairs of resources within one resource set to `handle`. With a positive score, only consecutive
 * members are paired, which is enough to join them into one failover unit. With a negative score, a member is
 * paired with as many others as `apart-from` can hold. */
static void visit_pairs_in_set(struct cib *cib, const struct xml_element *set, int score,
                               colocation_fn *handle)
{
    const char *role = xml_get_attribute(set, "role");
    int n_partners_max = score > 0 ? 1 : APART_MAX + 1;

    if (cib_is_false(xml_get_attribute(set, "sequential"))) {
        return;
    }
    for (const struct xml_element *first = set->first_child; first != NULL; first = first->next) {
        const struct xml_element *later = first->next;

        for (int i = 0; i < n_partners_max && later != NULL; i++) {
            handle(cib, make_resource_reference(cib, xml_get_attribute(later, "id"), role),
                   make_resource_reference(cib, xml_get_attribute(first, "id"), role), score,
                   cib_get_element_file_and_line(cib, set->parent));
            later = later->next;
        }
    }
}

/* Passes the pairs between two consecutive resource sets to `handle`. The first set depends on the second. */
static void visit_pairs_between_sets(struct cib *cib, const struct xml_element *set, int score,
                                     colocation_fn *handle)
{
    const struct xml_element *next_set = set->next;

    for (const struct xml_element *member = set->first_child; member != NULL; member = member->next) {
        const struct xml_element *other = next_set->first_child;
        bool pairs_with_all = score > 0 && member == set->first_child;

        for (int i = 0; other != NULL && (pairs_with_all || i <= APART_MAX); i++) {
            handle(
                cib,
                make_resource_reference(cib, xml_get_attribute(member, "id"), xml_get_attribute(set, "role")),
                make_resource_reference(cib, xml_get_attribute(other, "id"),
                                        xml_get_attribute(next_set, "role")),
                score, cib_get_element_file_and_line(cib, set->parent));
            other = other->next;
        }
    }
}

static void visit_colocated_pairs(struct cib *cib, const struct xml_element *colocation,
                                  colocation_fn *handle)
{
    const char *dependent = get_renamed_attribute(colocation, "rsc", "from");
    const char *score = xml_get_attribute(colocation, "score");

    if (dependent[0] != '\0') {
        handle(cib, make_resource_reference(cib, dependent, xml_get_attribute(colocation, "rsc-role")),
               make_resource_reference(cib, get_renamed_attribute(colocation, "with-rsc", "to"),
                                       xml_get_attribute(colocation, "with-rsc-role")),
               cib_parse_score(score), cib_get_element_file_and_line(cib, colocation));
        return;
    }
    for (const struct xml_element *set = colocation->first_child; set != NULL; set = set->next) {
        const char *own_score = xml_find_attribute(set, "score");

        visit_pairs_in_set(cib, set, cib_parse_score(own_score != NULL ? own_score : score), handle);
        if (set->next != NULL) {
            visit_pairs_between_sets(cib, set, cib_parse_score(score), handle);
        }
    }
}

/* Returns whether a constraint's reference names a resource that runs on only one node at a time. The single
 * promoted instance of a clone counts as such a resource. */
static bool runs_on_one_node(const struct cib *cib, struct resource_reference reference)
{
    if (reference.resource == NULL || xml_has_tag(reference.resource->element, "template")) {
        return false;
    }
    if (!reference.resource->is_multiple) {
        return true;
    }
    return is_promoted_role(reference.role) &&
           cib_parse_score(cib_get_meta_attribute(cib, reference.resource, "promoted-max")) <= 1 &&
           cib_parse_score(cib_get_meta_attribute(cib, reference.resource, "master-max")) <= 1;
}

/* Reports a colocation or order that relates an address to something else, or which names no resource.
 * `relation` is the verb for the note, such as "waits for". */
static void report_dependency_on_non_address(struct cib *cib, struct resource_reference dependent,
                                             const char *relation, struct resource_reference primary,
                                             struct place at)
{
    if (refers_to_address(dependent) && !refers_to_address(primary)) {
        import_add_note(
            cib->import, IMPORT_LOST, at, dependent.id,
            "this resource %s %s, which is not an address. To make the VIP depend on the state of that "
            "resource, add a check to the VIP's `require`",
            relation, primary.id);
    } else if (dependent.resource == NULL || xml_has_tag(dependent.resource->element, "template")) {
        import_add_note(cib->import, IMPORT_LOST, at, dependent.id,
                        "this does not name a single resource; " ADVICE_UNSUPPORTED_FORM);
    }
}

/* Reports a constraint by which a resource depends on an address in another failover unit. `relation` is the
 * verb for the note. The failover units must be complete. */
static void report_dependency_on_address(struct cib *cib, struct resource_reference dependent,
                                         const char *relation, struct resource_reference primary,
                                         struct place at)
{
    if (dependent.resource == NULL || !refers_to_address(primary)) {
        return;
    }
    if (find_failover_unit(cib, dependent.resource) != find_failover_unit(cib, primary.resource)) {
        import_add_note(
            cib->import, IMPORT_LOST, at, dependent.id,
            "this resource no longer %s the address %s, because vipd places that VIP independently", relation,
            primary.id);
    }
}

static void report_unmerged_pair(struct cib *cib, struct resource_reference dependent,
                                 struct resource_reference primary, int score, struct place at)
{
    if (score > 0) {
        report_dependency_on_address(cib, dependent, "runs with", primary, at);
    }
}

static void merge_colocated_pair(struct cib *cib, struct resource_reference dependent,
                                 struct resource_reference primary, int score, struct place at)
{
    bool are_addresses = refers_to_address(dependent) && refers_to_address(primary);

    if (score == 0) {
        return;
    }
    report_dependency_on_non_address(cib, dependent, score > 0 ? "runs with" : "is kept apart from", primary,
                                     at);
    if (are_addresses && abs(score) < SCORE_INFINITY) {
        import_add_note(
            cib->import, IMPORT_WARNING, at, dependent.id,
            "Pacemaker weighs the score %d against other scores, but vipd treats it as %sINFINITY", score,
            score < 0 ? "-" : "");
    }
    if (score < 0 || !runs_on_one_node(cib, dependent) || !runs_on_one_node(cib, primary)) {
        return;
    }
    if (are_addresses || score == SCORE_INFINITY) {
        disjoint_sets_merge(&cib->units, find_failover_unit(cib, dependent.resource),
                            find_failover_unit(cib, primary.resource));
    }
}

/* Adds the VIPs of the resource `primary` to the attribute `apart-from` of one VIP. */
static void add_vips_to_apart_from_list(struct cib *cib, struct draft_vip *vip,
                                        const struct cib_resource *primary, struct place at)
{
    for (const struct cib_resource *other = primary; other < cib->resources + primary->end; other++) {
        if (!other->is_address) {
            continue;
        }
        const char *name = cib->import->draft.vips[other->vip].name;
        if (!name_index_add(&cib->import->arena, &cib->import->seen,
                            IMPORT_PRINT(cib->import, "apart %s", vip->name), name, 0)) {
            return;
        }
        if (vip->n_apart == APART_MAX) {
            import_add_note(cib->import, IMPORT_LOST, at, vip->name,
                            "`apart-from` can list at most %d other VIPs or groups", APART_MAX);
            return;
        }
        vip->apart[vip->n_apart++] = name;
    }
}

static bool runs_with_address(struct cib *cib, struct resource_reference reference)
{
    /* Only the failover units that contain an address have scores. */
    return reference.resource != NULL &&
           cib->resources[find_failover_unit(cib, reference.resource)].scores != NULL;
}

static void convert_negative_colocation(struct cib *cib, struct resource_reference dependent,
                                        struct resource_reference primary, int score, struct place at)
{
    if (score >= 0 || !runs_with_address(cib, primary)) {
        return;
    }
    if (!refers_to_address(dependent)) {
        import_add_note(cib->import, IMPORT_LOST, at, dependent.id,
                        "this resource is not an address, so neither it nor an address that runs with it is "
                        "kept apart from %s",
                        primary.id);
        return;
    }
    if (!refers_to_address(primary)) {
        return; /* report_dependency_on_non_address() has reported it. */
    }
    if (find_failover_unit(cib, dependent.resource) == find_failover_unit(cib, primary.resource)) {
        import_add_note(cib->import, IMPORT_LOST, at, dependent.id,
                        "this resource cannot be kept apart from %s, because both are in the same group",
                        primary.id);
        return;
    }
    for (size_t i = (size_t)(dependent.resource - cib->resources); i < dependent.resource->end; i++) {
        if (cib->resources[i].is_address) {
            add_vips_to_apart_from_list(cib, &cib->import->draft.vips[cib->resources[i].vip],
                                        primary.resource, at);
        }
    }
}

void cib_read_negative_colocations(struct cib *cib)
{
    FOR_FIRST(constraint, cib->constraints, cib->n_constraints) {
        if (xml_has_tag(*constraint, "rsc_colocation")) {
            visit_colocated_pairs(cib, *constraint, convert_negative_colocation);
        }
    }
}

/* ------------------------------------------------------------------ Location constraints */

/* Returns the set that contains only the named node, which is added to the draft if it is new. */
static uint64_t find_named_node(struct cib *cib, const char *name, const struct xml_element *origin)
{
    int node = draft_find_or_add_node(cib->import, draft_sanitize_name(cib->import, name), true,
                                      cib_get_element_file_and_line(cib, origin));

    return node != DRAFT_NO_NODE ? 1ull << node : 0;
}

/* Computes the nodes for which a rule or an expression holds. Returns false if that depends on anything but
 * the node's name. */
static bool evaluate_rule(struct cib *cib, const struct xml_element *rule, int depth, uint64_t *ret_nodes)
{
    if (xml_has_tag(rule, "expression")) {
        const char *operation = xml_get_attribute(rule, "operation");

        if (!streq(xml_get_attribute(rule, "attribute"), "#uname") ||
            !word_list_contains("eq ne", operation)) {
            return false;
        }
        uint64_t node = find_named_node(cib, xml_get_attribute(rule, "value"), rule);
        *ret_nodes = streq(operation, "eq") ? node : ~node;
        return true;
    }
    if (!xml_has_tag(rule, "rule") || rule->first_child == NULL || depth == RULE_DEPTH_MAX) {
        return false;
    }
    bool is_disjunction = streq(get_renamed_attribute(rule, "boolean-op", "boolean_op"), "or");
    *ret_nodes = is_disjunction ? 0 : UINT64_MAX;
    for (const struct xml_element *child = rule->first_child; child != NULL; child = child->next) {
        uint64_t nodes;

        if (!evaluate_rule(cib, child, depth + 1, &nodes)) {
            return false;
        }
        *ret_nodes = is_disjunction ? *ret_nodes | nodes : *ret_nodes & nodes;
    }
    return true;
}

static int add_scores(int a, int b)
{
    int sum = MIN(a + b, SCORE_INFINITY);

    return MAX(sum, -SCORE_INFINITY);
}

static void add_score_to_nodes(struct location_scores *scores, uint64_t nodes, int score)
{
    for (int node = 0; node < NODES_MAX; node++) {
        if (has_bit(nodes, node)) {
            scores->by_node[node] = add_scores(scores->by_node[node], score);
        }
    }
    if (score == -SCORE_INFINITY) {
        scores->banned_nodes |= nodes;
    }
    if (score >= 0) {
        scores->enabled_nodes |= nodes;
    }
}

/* Returns the scores that a location constraint gives, and reports each of its rules that cannot be read. */
static struct location_scores evaluate_location(struct cib *cib, const struct xml_element *location)
{
    struct location_scores scores = {0};
    const char *node = xml_find_attribute(location, "node");

    if (node != NULL) {
        add_score_to_nodes(&scores, find_named_node(cib, node, location),
                           cib_parse_score(xml_get_attribute(location, "score")));
    }
    for (const struct xml_element *child = location->first_child; child != NULL; child = child->next) {
        const struct xml_element *referenced = cib_find_element(cib, xml_get_attribute(child, "id-ref"));
        const struct xml_element *rule = referenced != NULL ? referenced : child;
        uint64_t nodes;

        if (xml_has_tag(rule, "resource_set") || is_promoted_role(xml_get_attribute(rule, "role"))) {
            continue;
        }
        if (xml_find_attribute(rule, "score") == NULL || !evaluate_rule(cib, rule, 0, &nodes)) {
            import_add_note(cib->import, IMPORT_LOST, cib_get_element_file_and_line(cib, child),
                            "rsc_location",
                            "only rules on the node name (#uname) are imported; " ADVICE_UNSUPPORTED_FORM);
            continue;
        }
        add_score_to_nodes(&scores, nodes, cib_parse_score(xml_get_attribute(rule, "score")));
    }
    return scores;
}

static bool has_negative_score(const struct location_scores *scores)
{
    FOR_ALL(score, scores->by_node) {
        if (*score < 0) {
            return true;
        }
    }
    return scores->banned_nodes != 0;
}

static void add_scores_to_failover_unit(struct cib *cib, const struct cib_resource *resource,
                                        const struct location_scores *scores, struct place at)
{
    /* The scores of a clone say where its instances run, and not which of them is promoted. */
    if (resource->is_multiple) {
        return;
    }
    struct cib_resource *unit = &cib->resources[find_failover_unit(cib, resource)];
    if (unit->scores == NULL) {
        return;
    }
    if (!resource->has_address && has_negative_score(scores)) {
        import_add_note(cib->import, IMPORT_WARNING, at, resource->name,
                        "the negative score of this resource also counts for its VIP, and can keep the VIP "
                        "off those nodes. Pacemaker may run "
                        "the address there on its own as a last resort");
    }
    for (int node = 0; node < NODES_MAX; node++) {
        unit->scores->by_node[node] = add_scores(unit->scores->by_node[node], scores->by_node[node]);
    }
    unit->scores->banned_nodes |= scores->banned_nodes;
    if (resource->has_address) {
        unit->scores->enabled_nodes |= scores->enabled_nodes;
    }
}

/* Applies the scores of a location constraint to the resource or the tag that has this id. */
static void apply_location_to_id(struct cib *cib, const char *id, const struct location_scores *scores,
                                 struct place at)
{
    const struct cib_resource *resource = cib_find_resource(cib, id);
    const struct xml_element *tag = cib_find_element(cib, id);

    if (resource != NULL && !xml_has_tag(resource->element, "template")) {
        add_scores_to_failover_unit(cib, resource, scores, at);
        return;
    }
    const struct xml_element *member = xml_has_tag(tag, "tag") ? tag->first_child : NULL;
    for (int i = 0; member != NULL && i < TAG_MEMBERS_MAX; i++) {
        resource = cib_find_resource(cib, xml_get_attribute(member, "id"));
        if (resource != NULL) {
            add_scores_to_failover_unit(cib, resource, scores, at);
        }
        member = member->next;
    }
    if (member != NULL || !xml_has_tag(tag, "tag")) {
        import_add_note(cib->import, IMPORT_LOST, at, id,
                        "this does not name a single resource; " ADVICE_UNSUPPORTED_FORM);
    }
}

static void read_location_constraint(struct cib *cib, const struct xml_element *location)
{
    struct place at = cib_get_element_file_and_line(cib, location);

    if (xml_find_attribute(location, "rsc-pattern") != NULL) {
        import_add_note(cib->import, IMPORT_LOST, at, "rsc_location",
                        "resource name patterns are not imported; " ADVICE_UNSUPPORTED_FORM);
        return;
    }
    if (is_promoted_role(xml_get_attribute(location, "role"))) {
        return;
    }
    struct location_scores scores = evaluate_location(cib, location);
    const char *id = xml_find_attribute(location, "rsc");
    if (id != NULL) {
        apply_location_to_id(cib, id, &scores, at);
    }
    if (streq(xml_get_attribute(location, "resource-discovery"), "exclusive")) {
        import_add_note(cib->import, IMPORT_LOST, at, "resource-discovery",
                        "Pacemaker runs the resource only on the nodes in its exclusive constraints. List "
                        "those nodes in the VIP's `nodes`");
    }
    for (const struct xml_element *element = xml_next_element(location, NULL); element != NULL;
         element = xml_next_element(location, element)) {
        if (xml_has_tag(element, "resource_ref")) {
            apply_location_to_id(cib, xml_get_attribute(element, "id"), &scores, at);
        }
    }
}

/* -------------------------------------------------------- Order constraints, groups, and the entry points */

/* Reports an address that waits for something else, and a resource that waits for another unit's address. */
static void read_order_constraint(struct cib *cib, const struct xml_element *order)
{
    bool is_from_first = streq(xml_get_attribute(order, "type"), "before");
    const char *first = get_renamed_attribute(order, "first", is_from_first ? "from" : "to");
    const char *then = get_renamed_attribute(order, "then", is_from_first ? "to" : "from");
    struct resource_reference awaited = {.id = NULL};
    struct resource_reference awaited_address = {.id = NULL};
    struct place at = cib_get_element_file_and_line(cib, order);

    if (first[0] != '\0') {
        report_dependency_on_non_address(cib, make_resource_reference(cib, then, ""), "waits for",
                                         make_resource_reference(cib, first, ""), at);
        report_dependency_on_address(cib, make_resource_reference(cib, then, ""), "waits for",
                                     make_resource_reference(cib, first, ""), at);
    }
    for (const struct xml_element *element = xml_next_element(order, NULL); element != NULL;
         element = xml_next_element(order, element)) {
        if (!xml_has_tag(element, "resource_ref")) {
            continue;
        }
        struct resource_reference member = make_resource_reference(cib, xml_get_attribute(element, "id"), "");
        report_dependency_on_address(cib, member, "waits for", awaited_address, at);
        if (!refers_to_address(member)) {
            awaited = member;
            continue;
        }
        awaited_address = member;
        if (awaited.id != NULL) {
            report_dependency_on_non_address(cib, member, "waits for", awaited, at);
        }
    }
}

static void merge_members_of_groups(struct cib *cib)
{
    for (size_t i = 0; i < cib->n_resources; i++) {
        const struct cib_resource *member = &cib->resources[i];

        if (member->parent == NAME_INDEX_NONE || member->is_multiple) {
            continue;
        }
        const struct cib_resource *group = &cib->resources[member->parent];
        if (cib_is_false(cib_get_meta_attribute(cib, group, "collocated"))) {
            import_add_note(
                cib->import, IMPORT_WARNING, cib_get_element_file_and_line(cib, group->element), group->name,
                "with collocated=false Pacemaker places the members separately, but the VIPs move together");
        }
        disjoint_sets_merge(&cib->units, member->parent, i);
    }
}

void cib_read_placement_constraints(struct cib *cib)
{
    struct import *import = cib->import;

    cib->units = disjoint_sets_new(&import->arena, cib->n_resources);
    merge_members_of_groups(cib);
    FOR_FIRST(constraint, cib->constraints, cib->n_constraints) {
        if (xml_has_tag(*constraint, "rsc_colocation")) {
            visit_colocated_pairs(cib, *constraint, merge_colocated_pair);
        }
    }
    FOR_FIRST(resource, cib->resources, cib->n_resources) {
        struct cib_resource *unit = &cib->resources[find_failover_unit(cib, resource)];

        if (resource->is_address && unit->scores == NULL) {
            unit->scores = arena_alloc(&import->arena, sizeof *unit->scores);
        }
    }
    for (size_t i = 0; i < cib->n_constraints && !import->failed; i++) {
        const struct xml_element *constraint = cib->constraints[i];

        if (xml_has_tag(constraint, "rsc_location")) {
            read_location_constraint(cib, constraint);
        } else if (xml_has_tag(constraint, "rsc_order")) {
            read_order_constraint(cib, constraint);
        } else if (xml_has_tag(constraint, "rsc_colocation")) {
            visit_colocated_pairs(cib, constraint, report_unmerged_pair);
        } else {
            import_add_note(import, IMPORT_LOST, cib_get_element_file_and_line(cib, constraint),
                            constraint->name,
                            "vipd has no equivalent constraint. Make the VIP require a check that tests the "
                            "same condition");
        }
    }
}
