/* Happy path: read the bytes, let libyaml cut them into events, hang each event's node below the innermost open map or
 * list. A map alternates between keys and values: `key` holds the key whose value comes next.
 *
 * Failure modes: unreadable or too large a file; text that is not YAML (libyaml's words, at libyaml's place); what the
 * subset refuses; a limit. Each ends the reading with one message. Nothing recurses, so depth costs no stack. */

#include "document/document_text.h"

#include <errno.h>
#include <search.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/file_text.h"
#include "base/utf8.h"
#include "wire/value.h"
#include "yaml_stream/stream.h"

struct document_storage
{
    struct document document;
    int n_nodes;
    struct value_arena arena; /* its nodes, texts and anchors */
};

static struct document_storage *get_storage(struct document *document)
{
    return (struct document_storage *)document;
}

/* Libraries write anchors and aliases for a value that stands in several places (&id001, *id001). An alias is as if the value were written out: its
 * lists and maps are shared, and count for the limits as often as they stand there. */
struct anchor
{
    const char *name;
    struct document_node *node; /* NULL: it is not complete yet */
    int n_nodes;                /* of the document, before it; then: how many it has itself */
    int depth, deepest;         /* where it stands; the innermost map or list within it */
};

/* A map or list that is not closed yet. */
struct open_node
{
    struct document_node *node;
    struct document_node *last; /* its last value */
    struct document_node *key;  /* of a map: the key that waits for its value */
    struct anchor *anchor;      /* or NULL */
};

struct reader
{
    struct document *document;
    char *error;
    int depth;
    struct open_node open[DOCUMENT_DEPTH_MAX];
    int n_documents;
    void *anchors; /* a tree of tsearch(): the last one of each name */
    int n_anchors;
    size_t aliased; /* bytes of text that aliases stand for */
    bool end;
    bool (*may_go_on)(void *ud); /* may be NULL */
    void *ud;
    void *keys; /* likewise, of all maps so far: to compare all of them, a map of thousands would take seconds */
};

static void set_name(struct document *document, const char *name)
{
    size_t len = strlen(name);

    if (len <= DOCUMENT_NAME_MAX_LEN) {
        memcpy(document->name, name, len + 1);
    } else {
        TEXT_PRINT(document->name, "...%s", name + len - (DOCUMENT_NAME_MAX_LEN - 3));
    }
}

static struct document_node node_at(const yaml_mark_t *mark)
{
    return (struct document_node){.line = (int)mark->line + 1, .column = (int)mark->column + 1};
}

#define fault_at(reader, rv, mark, ...) (document_fault((reader)->document, (struct document_node[]){node_at(mark)}, (reader)->error, __VA_ARGS__), rv)

static int no_memory(struct reader *reader)
{
    return fault_at(reader, -ENOMEM, &(yaml_mark_t){0}, "out of memory");
}

static const char *keep_text(struct reader *reader, const char *text, size_t len)
{
    return value_as_string(value_text(&get_storage(reader->document)->arena, text, len), NULL);
}

static int new_node(struct reader *reader, enum document_kind kind, const yaml_mark_t *mark, struct document_node **ret)
{
    if (get_storage(reader->document)->n_nodes == DOCUMENT_NODES_MAX) {
        return fault_at(reader, -EFBIG, mark, "more than %d keys and values", DOCUMENT_NODES_MAX);
    }
    get_storage(reader->document)->n_nodes++;
    struct document_node *node = value_arena_take(&get_storage(reader->document)->arena, sizeof *node);
    if (node == NULL) {
        return no_memory(reader);
    }
    *node = node_at(mark);
    node->kind = kind;
    *ret = node;
    return 0;
}

static int compare_keys(const void *a, const void *b)
{
    const struct document_node *x = a, *y = b;

    if (x->parent != y->parent) {
        return (uintptr_t)x->parent < (uintptr_t)y->parent ? -1 : 1;
    }
    return strcmp(x->text, y->text);
}

static int compare_anchors(const void *a, const void *b)
{
    return strcmp(((const struct anchor *)a)->name, ((const struct anchor *)b)->name);
}

/* The arena has what the trees point to. */
static void keep(void *item)
{
}

static int check_duplicate(struct reader *reader, const struct document_node *key)
{
    const struct document_node **first = tsearch(key, &reader->keys, compare_keys);

    if (first == NULL) {
        return no_memory(reader);
    }
    if (*first != key) {
        return document_fault(reader->document, key, reader->error, "duplicate key '%.64s', first given in line %d", key->text, (*first)->line);
    }
    return 0;
}

/* Hang a node below the innermost open one. */
static int attach(struct reader *reader, struct document_node *node)
{
    if (reader->depth == 0) {
        reader->document->root = node;
        return 0;
    }
    struct open_node *parent = &reader->open[reader->depth - 1];
    node->parent = parent->node;
    if (parent->node->kind == DOCUMENT_MAP && parent->key == NULL) {
        if (node->kind != DOCUMENT_SCALAR) {
            return document_fault(reader->document, node, reader->error, "expected a key, found %s",
                document_kind_text(node->kind));
        }
        parent->key = node;
        return check_duplicate(reader, node);
    }
    node->key = parent->key;
    parent->key = NULL;
    if (parent->last == NULL) {
        parent->node->first = node;
    } else {
        parent->last->next = node;
    }
    parent->last = node;
    parent->node->n++;
    return 0;
}

static int check_tag(struct reader *reader, const yaml_mark_t *mark, const yaml_char_t *tag)
{
    static const char *const CORE[] = {YAML_STR_TAG, YAML_INT_TAG, YAML_BOOL_TAG, YAML_FLOAT_TAG, YAML_NULL_TAG, YAML_MAP_TAG, YAML_SEQ_TAG};

    if (tag == NULL) {
        return 0;
    }
    for (size_t i = 0; i < countof(CORE); i++) { /* they say what is there anyway */
        if (streq((const char *)tag, CORE[i])) {
            return 0;
        }
    }
    return fault_at(reader, -EINVAL, mark, "YAML tags (%.32s) are not supported: remove the tag", (const char *)tag);
}

/* A node that has a name; of a map or list it is complete at its end. */
static int add_anchor(struct reader *reader, struct document_node *node, const yaml_mark_t *mark, const char *name, struct anchor **ret)
{
    bool is_scalar = node->kind == DOCUMENT_SCALAR;

    if (name == NULL) {
        return 0;
    }
    if (reader->n_anchors == DOCUMENT_ANCHORS_MAX) {
        return fault_at(reader, -EFBIG, mark, "more than %d anchors (&%.32s): write some of the values out in full", DOCUMENT_ANCHORS_MAX, name);
    }
    reader->n_anchors++;
    struct anchor *anchor = value_arena_take(&get_storage(reader->document)->arena, sizeof *anchor);
    if (anchor == NULL) {
        return no_memory(reader);
    }
    *anchor = (struct anchor){keep_text(reader, name, strlen(name)), is_scalar ? node : NULL, is_scalar ? 1 : get_storage(reader->document)->n_nodes - 1,
                              reader->depth, reader->depth};
    if (anchor->name == NULL) {
        return no_memory(reader);
    }
    struct anchor **newest = tsearch(anchor, &reader->anchors, compare_anchors);
    if (newest == NULL) {
        return no_memory(reader);
    }
    *newest = anchor;
    *ret = anchor;
    return 0;
}

static int open_container(struct reader *reader, enum document_kind kind, const yaml_mark_t *mark, const yaml_char_t *anchor, const yaml_char_t *tag)
{
    struct open_node open = {.node = NULL};

    if (reader->depth >= DOCUMENT_DEPTH_MAX) {
        return fault_at(reader, -EFBIG, mark, "maps and lists are nested more than %d levels deep", DOCUMENT_DEPTH_MAX);
    }
    int err = check_tag(reader, mark, tag);
    if (err != 0) {
        return err;
    }
    err = new_node(reader, kind, mark, &open.node);
    if (err != 0) {
        return err;
    }
    err = attach(reader, open.node);
    if (err != 0) {
        return err;
    }
    err = add_anchor(reader, open.node, mark, (const char *)anchor, &open.anchor);
    if (err != 0) {
        return err;
    }
    reader->open[reader->depth++] = open;
    return 0;
}

/* Something reaches as deep as that, so whatever it is part of does. */
static void note_depth(struct reader *reader, int deepest)
{
    for (int i = 0; i < reader->depth; i++) {
        struct anchor *anchor = reader->open[i].anchor;
        if (anchor != NULL && anchor->deepest < deepest) {
            anchor->deepest = deepest;
        }
    }
}

static void close_container(struct reader *reader)
{
    note_depth(reader, reader->depth);
    const struct open_node *open = &reader->open[--reader->depth];

    if (open->anchor != NULL) {
        open->anchor->node = open->node;
        open->anchor->n_nodes = get_storage(reader->document)->n_nodes - open->anchor->n_nodes;
    }
}

/* The value stands here as well. */
static int add_alias(struct reader *reader, const yaml_event_t *event)
{
    const char *name = (const char *)event->data.alias.anchor;
    struct anchor **found = tfind(&(struct anchor){.name = name}, &reader->anchors, compare_anchors), *anchor = found != NULL ? *found : NULL;
    const yaml_mark_t *mark = &event->start_mark;
    struct document_node *node = NULL;

    if (anchor == NULL) {
        return fault_at(reader, -EINVAL, mark, "the alias *%.32s has no anchor &%s before it", name, name);
    }
    if (anchor->node == NULL) {
        return fault_at(reader, -EINVAL, mark, "the alias *%.32s is inside the value that it refers to (&%s)", name, name);
    }
    if (reader->depth + anchor->deepest - anchor->depth > DOCUMENT_DEPTH_MAX) {
        return fault_at(reader, -EFBIG, mark, "maps and lists are nested more than %d levels deep", DOCUMENT_DEPTH_MAX);
    }
    if (anchor->n_nodes > DOCUMENT_NODES_MAX - get_storage(reader->document)->n_nodes) {
        return fault_at(reader, -EFBIG, mark, "more than %d keys and values", DOCUMENT_NODES_MAX);
    }
    int n_nodes = anchor->n_nodes;
    note_depth(reader, reader->depth + anchor->deepest - anchor->depth);
    int rv = new_node(reader, anchor->node->kind, mark, &node);
    if (rv != 0) {
        return rv;
    }
    get_storage(reader->document)->n_nodes += n_nodes - 1;
    node->quoted = anchor->node->quoted;
    node->first = anchor->node->first;
    node->n = anchor->node->n;
    node->text = anchor->node->text;
    if (node->text != NULL) {
        reader->aliased += strlen(node->text) + 1;
    }
    if (reader->aliased > DOCUMENT_SIZE_MAX) {
        return fault_at(reader, -EFBIG, mark, "larger than %d bytes after aliases are expanded", DOCUMENT_SIZE_MAX);
    }
    return attach(reader, node);
}

static bool is_block(const yaml_event_t *event)
{
    return event->data.scalar.style == YAML_LITERAL_SCALAR_STYLE || event->data.scalar.style == YAML_FOLDED_SCALAR_STYLE;
}

/* A tag says whether it is a number or a truth value; else quotes do. */
static bool is_text(const yaml_event_t *event)
{
    const char *tag = (const char *)event->data.scalar.tag;

    return tag != NULL ? streq(tag, YAML_STR_TAG) : event->data.scalar.style != YAML_PLAIN_SCALAR_STYLE;
}

static int add_scalar(struct reader *reader, const yaml_event_t *event)
{
    const char *text = (const char *)event->data.scalar.value;
    size_t len = event->data.scalar.length;
    const yaml_mark_t *mark = &event->start_mark;
    struct document_node *node = NULL;
    struct anchor *anchor;
    int rv = check_tag(reader, mark, event->data.scalar.tag);
    char wrong[DOCUMENT_ERROR_SIZE];

    if (rv != 0) {
        return rv;
    }
    while (is_block(event) && len > 0 && text[len - 1] == '\n') { /* the end of a block's last line is no part of a value */
        len--;
    }
    if (len > DOCUMENT_TEXT_MAX) {
        return fault_at(reader, -EFBIG, mark, "text longer than %d bytes", DOCUMENT_TEXT_MAX);
    }
    if (document_text_complaint(text, len, event->data.scalar.style != YAML_PLAIN_SCALAR_STYLE, wrong)) {
        return fault_at(reader, -EINVAL, mark, "%s", wrong);
    }
    rv = new_node(reader, DOCUMENT_SCALAR, mark, &node);
    if (rv != 0) {
        return rv;
    }
    node->quoted = is_text(event);
    node->text = keep_text(reader, text, len);
    if (node->text == NULL) {
        return no_memory(reader);
    }
    rv = attach(reader, node);
    if (rv != 0) {
        return rv;
    }
    return add_anchor(reader, node, mark, (const char *)event->data.scalar.anchor, &anchor);
}

static int refuse_tag_directive(struct reader *reader, const yaml_mark_t *mark)
{
    return fault_at(reader, -EINVAL, mark, "YAML tags (%%TAG) are not supported: remove the directive");
}

static int start_document(struct reader *reader, const yaml_event_t *event)
{
    reader->n_documents++;
    if (reader->n_documents > 1) {
        return fault_at(reader, -EINVAL, &event->start_mark, "a second YAML document begins here: a file must contain only one");
    }
    if (event->data.document_start.tag_directives.start != event->data.document_start.tag_directives.end) {
        return refuse_tag_directive(reader, &event->start_mark);
    }
    return 0;
}

static int take_event(struct reader *reader, const yaml_event_t *event)
{
    switch (event->type) {
    case YAML_NO_EVENT:
    case YAML_STREAM_START_EVENT:
    case YAML_DOCUMENT_END_EVENT:
        return 0;
    case YAML_STREAM_END_EVENT:
        reader->end = true;
        return 0;
    case YAML_DOCUMENT_START_EVENT:
        return start_document(reader, event);
    case YAML_ALIAS_EVENT:
        return add_alias(reader, event);
    case YAML_SCALAR_EVENT:
        return add_scalar(reader, event);
    case YAML_SEQUENCE_START_EVENT:
        return open_container(reader, DOCUMENT_LIST, &event->start_mark, event->data.sequence_start.anchor,
            event->data.sequence_start.tag);
    case YAML_MAPPING_START_EVENT:
        return open_container(reader, DOCUMENT_MAP, &event->start_mark, event->data.mapping_start.anchor,
            event->data.mapping_start.tag);
    case YAML_SEQUENCE_END_EVENT:
    case YAML_MAPPING_END_EVENT:
        close_container(reader);
        return 0;
    }
    return 0;
}

/* An encoding error carries no mark, only a byte offset: its place is counted. */
static yaml_mark_t find_mark(const yaml_parser_t *parser, const char *bytes, size_t size)
{
    yaml_mark_t mark = {0};

    if (parser->error != YAML_READER_ERROR) {
        return parser->problem_mark;
    }
    for (size_t i = 0; i < parser->problem_offset && i < size; i++) {
        bool is_utf8_continuation = (bytes[i] & 0xc0) == 0x80;

        if (bytes[i] == '\n') {
            mark.line++;
            mark.column = 0;
        } else if (!is_utf8_continuation) {
            mark.column++;
        }
    }
    return mark;
}

/* libyaml's own complaint. */
static int not_yaml(struct reader *reader, const yaml_parser_t *parser, const char *bytes, size_t size)
{
    yaml_mark_t mark = find_mark(parser, bytes, size);
    const char *problem = parser->problem != NULL ? parser->problem : "unknown";
    char words[DOCUMENT_ERROR_SIZE / 2], text[DOCUMENT_ERROR_SIZE];

    if (parser->error == YAML_MEMORY_ERROR) {
        return no_memory(reader);
    }
    if (parser->context == NULL) {
        TEXT_COPY(words, problem);
    } else {
        TEXT_PRINT(words, "%s %s that begins at %d:%d", problem, parser->context,
            (int)parser->context_mark.line + 1, (int)parser->context_mark.column + 1);
    }
    document_complaint(words, bytes, size, mark.line, mark.column, text);
    return fault_at(reader, -EINVAL, &mark, "%s", text);
}

static int report_fault(struct reader *reader, const struct yaml_stream *stream, enum yaml_fault fault, const char *bytes, size_t size)
{
    switch (fault) {
    case YAML_FAULT_NONE:
        break;
    case YAML_FAULT_SYNTAX:
        return not_yaml(reader, &stream->parser, bytes, size);
    case YAML_FAULT_TOO_MANY_TAGS:
        return refuse_tag_directive(reader, &stream->last_event_end);
    case YAML_FAULT_TOO_SLOW:
        return fault_at(reader, -EFBIG, &stream->last_event_end, "the text that follows takes too long to parse: a key or value may have at most %d bytes",
                        DOCUMENT_TEXT_MAX);
    case YAML_FAULT_CANCELLED:
        return fault_at(reader, -ECANCELED, &(yaml_mark_t){0}, "the parsing was cancelled");
    }
    return 0;
}

static int read_events(struct reader *reader, const char *bytes, size_t size)
{
    struct yaml_stream stream;
    int err = 0;

    if (!yaml_stream_open(&stream, bytes, size)) {
        return no_memory(reader);
    }
    stream.may_go_on = reader->may_go_on;
    stream.ud = reader->ud;
    while (err == 0 && !reader->end) {
        yaml_event_t event;
        enum yaml_fault fault = yaml_stream_read(&stream, &event);

        if (fault != YAML_FAULT_NONE) {
            err = report_fault(reader, &stream, fault, bytes, size);
            break;
        }
        err = take_event(reader, &event);
        yaml_event_delete(&event);
    }
    yaml_stream_close(&stream);
    return err;
}

static int read_text(struct reader *reader, const char *bytes, size_t size)
{
    size_t joined_size = 0;
    char *joined = document_join_surrogates(bytes, size, &joined_size);
    if (joined == NULL) {
        return read_events(reader, bytes, size);
    }
    int err = read_events(reader, joined, joined_size);
    free(joined);
    return err;
}

/* Parses the content of a file that is encoded in UTF-8 or UTF-16. */
static int decode_and_parse(struct reader *reader, const char *bytes, size_t size)
{
    if (size > DOCUMENT_SIZE_MAX) {
        return fault_at(reader, -EFBIG, &(yaml_mark_t){0}, "larger than %d bytes", DOCUMENT_SIZE_MAX);
    }
    struct file_text text;
    int err = file_text_decode(bytes, size, &text);
    if (err == -ENOMEM) {
        return no_memory(reader);
    }
    if (err != 0) {
        return fault_at(reader, -EINVAL, &(yaml_mark_t){0}, "cannot read the file: %s", file_error(-err));
    }
    err = read_text(reader, text.bytes, text.size);
    file_text_clear(&text);
    return err;
}

int document_parse(const char *name, const void *bytes, size_t size, struct document **ret,
    char error[DOCUMENT_ERROR_SIZE])
{
    return document_parse_slowly(name, bytes, size, NULL, NULL, ret, error);
}

int document_parse_slowly(const char *name, const void *bytes, size_t size, bool (*may_go_on)(void *ud), void *ud, struct document **ret,
    char error[DOCUMENT_ERROR_SIZE])
{
    struct document *document = calloc(1, sizeof(struct document_storage));
    struct reader reader = {.document = document, .error = error, .may_go_on = may_go_on, .ud = ud};

    if (document == NULL) {
        snprintf(error, DOCUMENT_ERROR_SIZE, "out of memory");
        return -ENOMEM;
    }
    set_name(document, name);
    value_arena_init(&get_storage(document)->arena, SIZE_MAX); /* the limits above bound it */
    int rv = decode_and_parse(&reader, bytes, size);
    tdestroy(reader.keys, keep);
    tdestroy(reader.anchors, keep);
    if (rv != 0) {
        document_free(document);
        return rv;
    }
    *ret = document;
    return 0;
}

int document_load(const char *path, struct document **ret, char error[DOCUMENT_ERROR_SIZE])
{
    char *bytes = malloc(DOCUMENT_SIZE_MAX + 1);
    ssize_t n = -ENOMEM;
    int rv;

    if (bytes != NULL) {
        n = file_read(path, bytes, DOCUMENT_SIZE_MAX + 1);
    }
    if (n < 0) {
        snprintf(error, DOCUMENT_ERROR_SIZE, "cannot read %.300s: %s", path, file_error((int)-n));
        rv = (int)n;
    } else {
        rv = document_parse(path, bytes, (size_t)n, ret, error);
    }
    free(bytes);
    return rv;
}

void document_free(struct document *document)
{
    if (document != NULL) {
        value_arena_close(&get_storage(document)->arena);
        free(document);
    }
}
