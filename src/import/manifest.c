/* Collects the environment variables of a Kubernetes manifest from the events of libyaml. */

#include "import/manifest.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "yaml_stream/stream.h"

#define NESTING_DEPTH_MAX 64

/* A map or list whose end has not been read yet. */
struct collection
{
    bool is_map;
    const char *key;                   /* the key whose value comes next, or NULL if a key comes next */
    struct manifest_variable variable; /* the values of the keys `name` and `value`, or NULL for each */
    bool has_unknown_value; /* The value is in another object, or is the placeholder of a template. */
};

struct manifest_reader
{
    struct manifest *manifest;
    struct place at;
    struct collection open[NESTING_DEPTH_MAX + 1]; /* The first entry stands for the list of documents. */
    int depth;
    struct name_index anchors; /* maps the name of an anchor to an index into `anchored` */
    const char **anchored;
    size_t n_anchored;
};

/* Handles the next key, value or item of the innermost collection. `text` is NULL unless it is a scalar. */
static void read_node(struct manifest_reader *reader, const char *text)
{
    struct collection *map = &reader->open[reader->depth];
    struct manifest_variable *variable = &map->variable;

    if (!map->is_map) {
        return;
    }
    if (map->key == NULL) {
        map->key = text != NULL ? text : "";
        return;
    }
    if (streq(map->key, "name")) {
        variable->name = text;
    } else if (streq(map->key, "value")) {
        if (variable->name != NULL && variable->value != NULL) {
            import_add_note(reader->manifest->import, IMPORT_WARNING, reader->at, variable->name,
                            "this variable has more than one value, so the import uses the last one");
        }
        variable->value = text;
        variable->at = reader->at;
        map->has_unknown_value = text == NULL;
    } else if (word_list_contains("configMapKeyRef secretKeyRef", map->key)) {
        /* This map is the `valueFrom` of a variable. */
        reader->open[reader->depth - 1].has_unknown_value = true;
        reader->open[reader->depth - 1].variable.at = reader->at;
    }
    map->key = NULL;
}

static void read_scalar(struct manifest_reader *reader, const yaml_event_t *event)
{
    struct import *import = reader->manifest->import;
    const char *value = (const char *)event->data.scalar.value;
    size_t len = event->data.scalar.length;

    while (len > 0 && value[len - 1] == '\n') {
        len--; /* A block scalar ends with a line break. */
    }
    char *text = IMPORT_COPY(import, value, len);
    utf8_replace_controls(text, '?');
    if (event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && word_list_contains("~ null Null NULL", text)) {
        text[0] = '\0';
    }
    if (event->data.scalar.anchor != NULL) {
        name_index_set(&import->arena, &reader->anchors, "", (const char *)event->data.scalar.anchor,
                       reader->n_anchored);
        APPEND(import, reader->anchored, reader->n_anchored, text);
    }
    read_node(reader, text);
}

/* An alias of a collection is not expanded, because its variables were collected at its anchor. */
static void read_alias(struct manifest_reader *reader, const char *anchor)
{
    size_t index = name_index_find(&reader->anchors, "", anchor);

    read_node(reader, index < reader->n_anchored ? reader->anchored[index] : NULL);
}

static void begin_collection(struct manifest_reader *reader, bool is_map)
{
    if (reader->depth == NESTING_DEPTH_MAX) {
        import_add_note(reader->manifest->import, IMPORT_ERROR, reader->at, "",
                        "this file has more than %d levels of maps and lists", NESTING_DEPTH_MAX);
        return;
    }
    read_node(reader, NULL);
    reader->depth++;
    reader->open[reader->depth] = (struct collection){.is_map = is_map};
}

static void end_collection(struct manifest_reader *reader)
{
    struct manifest *manifest = reader->manifest;
    const struct collection *ended = &reader->open[reader->depth];

    assert(reader->depth > 0);
    reader->depth--;
    if (ended->variable.name == NULL) {
        return;
    }
    if (ended->variable.value != NULL) {
        if (ended->variable.value[0] != '\0') {
            name_index_set(&manifest->import->arena, &manifest->positions, "", ended->variable.name,
                           manifest->n_variables);
        }
        APPEND(manifest->import, manifest->variables, manifest->n_variables, ended->variable);
    } else if (ended->has_unknown_value) {
        import_add_note(manifest->import, IMPORT_WARNING, ended->variable.at, ended->variable.name,
                        "the manifest does not contain this variable's value, so the import treats it as "
                        "unset. Write the value into a copy of the manifest, and import that");
    }
}

/* Handles one event. Returns false at the end of the file. */
static bool read_event(struct manifest_reader *reader, const yaml_event_t *event)
{
    reader->at.line = (int)event->start_mark.line + 1;
    switch (event->type) {
    case YAML_SCALAR_EVENT:
        read_scalar(reader, event);
        break;
    case YAML_ALIAS_EVENT:
        read_alias(reader, (const char *)event->data.alias.anchor);
        break;
    case YAML_MAPPING_START_EVENT:
    case YAML_SEQUENCE_START_EVENT:
        begin_collection(reader, event->type == YAML_MAPPING_START_EVENT);
        break;
    case YAML_MAPPING_END_EVENT:
    case YAML_SEQUENCE_END_EVENT:
        end_collection(reader);
        break;
    case YAML_STREAM_START_EVENT:
    case YAML_DOCUMENT_START_EVENT:
    case YAML_DOCUMENT_END_EVENT:
        break;
    case YAML_STREAM_END_EVENT:
    case YAML_NO_EVENT:
        return false;
    }
    return true;
}

static void report_fault(struct manifest_reader *reader, const struct yaml_stream *stream,
                         enum yaml_fault fault)
{
    struct import *import = reader->manifest->import;

    reader->at.line = (int)stream->last_event_end.line + 1;
    switch (fault) {
    case YAML_FAULT_SYNTAX:
        reader->at.line = (int)stream->parser.problem_mark.line + 1;
        import_add_note(
            import, IMPORT_ERROR, reader->at, "",
            "this file is not valid YAML or JSON: %s. If it is a template, import the rendered manifest",
            stream->parser.problem != NULL ? stream->parser.problem : "out of memory");
        break;
    case YAML_FAULT_TOO_MANY_TAGS:
        import_add_note(import, IMPORT_ERROR, reader->at, "", "this file has more than %d %%TAG directives",
                        YAML_TAG_DIRECTIVES_MAX);
        break;
    case YAML_FAULT_TOO_SLOW:
        import_add_note(import, IMPORT_ERROR, reader->at, "",
                        "the text that follows takes too long to parse");
        break;
    case YAML_FAULT_NONE:
    case YAML_FAULT_CANCELLED:
        abort(); /* The import cancels nothing. */
    }
}

bool manifest_read_variables(struct manifest *manifest, const struct import_source *source)
{
    struct import *import = manifest->import;
    struct manifest_reader reader = {.manifest = manifest, .at = {source->path, 0}};
    struct yaml_stream stream;
    bool has_more = true;

    if (!yaml_stream_open(&stream, source->bytes, source->size)) {
        abort();
    }
    while (has_more && !import->failed) {
        yaml_event_t event;
        enum yaml_fault fault = yaml_stream_read(&stream, &event);

        if (fault != YAML_FAULT_NONE) {
            report_fault(&reader, &stream, fault);
            break;
        }
        has_more = read_event(&reader, &event);
        yaml_event_delete(&event);
    }
    yaml_stream_close(&stream);
    return !import->failed;
}

const struct manifest_variable *manifest_find_variable(const struct manifest *manifest, const char *name)
{
    size_t position = name_index_find(&manifest->positions, "", name);

    return position < manifest->n_variables ? &manifest->variables[position] : NULL;
}
