/*
 * Fuzzes the parser of the cluster document (document/cluster_document.h). If the parser accepts a document,
 * the resulting command must also apply to the cluster's table. When that table is then exported as a
 * document, the parser must accept the export, and applying it must change nothing.
 */

#include <errno.h>
#include <string.h>

#include "document/cluster_document.h"
#include "document/document.h"
#include "fuzz.h"

#define WRITTEN_MAX ((size_t)1 << 20)

static struct table table;
static struct cluster_document wanted;
static char written[WRITTEN_MAX];

/* Creates a table with the nodes a to d, of which d is a witness. Each has eth0 in 10.0.0.0/8 and
 * fd00::/64. */
static void bootstrap_test_cluster(void)
{
    static struct found_node nodes[4];
    struct command command = {.type = COMMAND_FOUND, .format = FORMAT_LAST};
    struct outcome outcome;

    table_init(&table);
    for (int i = 0; i < 4; i++) {
        nodes[i] = (struct found_node){
            .id = (uint64_t)i + 1, .name = {(char)('a' + i)}, .role = i < 3 ? ROLE_VOTER : ROLE_SPARE};
        FUZZ_CHECK(endpoint_parse("192.168.0.1:7400", &nodes[i].at) == 0);
        nodes[i].at.addr.bytes[3] = (uint8_t)(i + 1);
    }
    strcpy(command.found.cluster, "prod");
    command.found.cluster_id = 7;
    command.found.timing = (struct timing){100, 400, 515, 5, 600};
    command.found.settings = table_settings_default();
    command.found.n_nodes = 4;
    command.found.nodes = nodes;
    table_apply(&table, 1, &command, &outcome);
    FUZZ_CHECK(outcome.code == OUTCOME_DONE);
    for (int i = 0; i < 4; i++) {
        struct node *node = &table.nodes[i];

        node->n_links = 1;
        strcpy(node->links[0].name, "eth0");
        node->links[0].up = true;
        node->links[0].n_prefixes = 2;
        FUZZ_CHECK(prefix_parse("10.255.0.1/8", &node->links[0].prefixes[0], NULL) == 0);
        FUZZ_CHECK(prefix_parse("fd00::ffff/64", &node->links[0].prefixes[1], NULL) == 0);
    }
    table.nodes[3].witness = true;
}

static bool parse_and_validate_document(const char *name, const void *bytes, size_t size)
{
    char error[CONFIG_ERROR_SIZE] = "";
    struct document *document = NULL;
    int err = document_parse(name, bytes, size, &document, error);

    if (err == 0) {
        struct cluster_reader reader = {
            .config = {.error = error, .document = document}, .table = &table, .into = &wanted};

        err = cluster_read(&reader);
        if (err == 0) {
            err = cluster_judge(&reader);
        }
        FUZZ_CHECK(err == 0 || reader.cause != ERROR_FAILED);
        document_free(document);
    }
    FUZZ_CHECK(err == 0 || (error[0] != '\0' && memchr(error, '\0', sizeof error) != NULL));
    return err == 0;
}

static void apply_parsed_document(void)
{
    struct command command = {.type = COMMAND_APPLY, .format = table.format, .at_ms = 1000};
    struct outcome outcome;

    command.apply = wanted.changes;
    table_apply(&table, table.applied + 1, &command, &outcome);
    if (outcome.code != OUTCOME_DONE) {
        fprintf(stderr, "%s\n", outcome.detail);
    }
    FUZZ_CHECK(outcome.code == OUTCOME_DONE);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cluster_text text = {.to = buffer_from_array(written, sizeof written)};

    bootstrap_test_cluster();
    if (!parse_and_validate_document("given", data, size)) {
        return 0;
    }
    if (cluster_changes(&wanted.changes)) {
        apply_parsed_document();
    }
    cluster_write(&table, &text);
    FUZZ_CHECK(text.to.lost == 0);
    FUZZ_CHECK(parse_and_validate_document("written", written, text.to.used) &&
               !cluster_changes(&wanted.changes));
    return 0;
}
