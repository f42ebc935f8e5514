/*
 * The fixture that the tests of the cluster document share: a cluster table with four nodes, and functions
 * that validate, apply and export documents.
 */

#ifndef VIPD_TESTS_DOCUMENT_BED_H
#define VIPD_TESTS_DOCUMENT_BED_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "document/cluster_document.h"
#include "empty_table.h"

#define TEXT_MAX (1024 * 1024)
#define FIXTURE_NODES 4

static struct table table;
static struct cluster_document wanted;
static char error[CONFIG_ERROR_SIZE];
static char text[TEXT_MAX];

static inline struct prefix parse_test_prefix(const char *address)
{
    struct prefix prefix;

    assert_int_equal(prefix_parse(address, &prefix, NULL), 0);
    return prefix;
}

/* Bootstraps `table` with the nodes a to d, of which d is a witness. Each node has the interface eth0 in the
 * subnets 10.0.0.0/8 and fd00::/64. Returns 0, as cmocka expects of a setup function. */
static inline int set_up_four_node_table(void **state)
{
    static struct found_node nodes[FIXTURE_NODES];
    struct command command = {.type = COMMAND_FOUND, .format = FORMAT_LAST};
    struct outcome outcome;

    make_table_empty(&table);
    for (int i = 0; i < FIXTURE_NODES; i++) {
        nodes[i] = (struct found_node){.id = (uint64_t)i + 1};
        nodes[i].name[0] = (char)('a' + i);
        assert_int_equal(endpoint_parse("192.168.0.1:7400", &nodes[i].at), 0);
        nodes[i].at.addr.bytes[3] = (uint8_t)(i + 1);
        nodes[i].role = i < 3 ? ROLE_VOTER : ROLE_SPARE;
    }
    strcpy(command.found.cluster, "prod");
    command.found.cluster_id = 7;
    command.found.timing = (struct timing){100, 400, 515, 5, 600};
    command.found.settings = table_settings_default();
    command.found.n_nodes = FIXTURE_NODES;
    command.found.nodes = nodes;
    table_apply(&table, 1, &command, &outcome);
    assert_int_equal(outcome.code, OUTCOME_DONE);
    for (int i = 0; i < FIXTURE_NODES; i++) {
        struct node *node = &table.nodes[i];

        node->n_links = 1;
        strcpy(node->links[0].name, "eth0");
        node->links[0].up = true;
        node->links[0].n_prefixes = 2;
        node->links[0].prefixes[0] = parse_test_prefix("10.255.0.1/8");
        node->links[0].prefixes[1] = parse_test_prefix("fd00::ffff/64");
    }
    table.nodes[3].witness = true;
    return 0;
}

static enum cluster_omission omission = OMISSION_RESETS; /* A test that changes this value restores it. */

/* Parses a document and validates it against `table`. Returns CONTROL_DONE with the result in `wanted`, or
 * the code of the rejection with its message in `error`. */
static inline enum control_code validate_document(const char *yaml, bool force)
{
    struct document *document;
    struct cluster_reader reader = {
        .config.error = error, .table = &table, .into = &wanted, .omission = omission, .force = force};
    int err = document_parse("c.yaml", yaml, strlen(yaml), &document, error);

    assert_int_equal(err, 0);
    reader.config.document = document;
    err = cluster_read(&reader);
    if (err == 0) {
        err = cluster_judge(&reader);
    }
    document_free(document);
    return err != 0 ? (enum control_code)error_cause_get_exit_code(reader.cause) : CONTROL_DONE;
}

/* Applies the changes in `wanted` to `table`, as a committed entry of the Raft log would. */
static inline void apply_validated_document(void)
{
    struct command command = {.type = COMMAND_APPLY, .format = table.format, .at_ms = 1000};
    struct outcome outcome;

    command.apply = wanted.changes;
    table_apply(&table, table.applied + 1, &command, &outcome);
    assert_string_equal(outcome.detail, "");
    assert_int_equal(outcome.code, OUTCOME_DONE);
}

static inline bool document_changes_table(void)
{
    return cluster_changes(&wanted.changes);
}

static inline const char *export_document(char to[TEXT_MAX])
{
    struct cluster_text out = {.to = buffer_from_array(to, TEXT_MAX)};

    cluster_write(&table, &out);
    assert_int_equal(out.to.lost, 0);
    return to;
}

#endif
