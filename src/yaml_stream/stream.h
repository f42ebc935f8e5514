#ifndef VIPD_YAML_STREAM_STREAM_H
#define VIPD_YAML_STREAM_STREAM_H

/* Reads the events of a YAML text in a time that grows only in proportion to its size. All YAML goes through
 * this module (docs/design/documents.md). */

#include <stdint.h>
#include <yaml.h>

#define YAML_TAG_DIRECTIVES_MAX 16

enum yaml_fault
{
    YAML_FAULT_NONE = 0,
    YAML_FAULT_SYNTAX, /* The members of `parser` describe the error, which may be a lack of memory. */
    YAML_FAULT_TOO_MANY_TAGS,
    YAML_FAULT_TOO_SLOW,
    YAML_FAULT_CANCELLED,
};

struct yaml_stream
{
    yaml_parser_t parser;
    yaml_mark_t last_event_end; /* the position of any fault but YAML_FAULT_SYNTAX */

    /* This optional function is called after every few bytes. It may sleep, and returns false to cancel. */
    bool (*may_go_on)(void *ud);
    void *ud;

    /* These belong to the module. */
    const char *rest;
    size_t rest_bytes;
    size_t quiet_bytes;         /* the bytes that were read since the last event */
    uint64_t quiet_deadline_ns; /* in the thread's processor time */
    enum yaml_fault fault;
};

/* Prepares to read UTF-8 text, which must outlast the stream. The stream must not be moved. Returns false if
 * there is no memory. */
bool yaml_stream_open(struct yaml_stream *stream, const char *bytes, size_t size);

/* Reads the next event. Unless there is a fault, the caller frees it with yaml_event_delete(). */
enum yaml_fault yaml_stream_read(struct yaml_stream *stream, yaml_event_t *ret);

void yaml_stream_close(struct yaml_stream *stream);

#endif
