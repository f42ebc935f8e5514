/* Supplies libyaml with its input piece by piece, and ends the input if the parser makes no progress. */

#include "yaml_stream/stream.h"

#include <string.h>

#include "base/base.h"
#include "base/clock.h"

/* libyaml can take quadratic time before it produces an event: with many directives, or with many words after
 * a long run of blanks. So once it has read QUIET_BYTES without an event, it gets its input in small pieces,
 * and each byte earns it some processor time. Long comments and values take less than a tenth of what they
 * earn. */
#define QUIET_BYTES 32768
#define QUIET_PIECE_BYTES 512
#define QUIET_CPU_PER_BYTE_NS 250
#define QUIET_CPU_SAVED_MAX_NS 300000000

#define DEFAULT_TAG_DIRECTIVES_N 2 /* libyaml defines "!" and "!!" by itself. */

static enum yaml_fault yield_to_caller(const struct yaml_stream *stream)
{
    if (stream->may_go_on != NULL && !stream->may_go_on(stream->ud)) {
        return YAML_FAULT_CANCELLED;
    }
    return YAML_FAULT_NONE;
}

static enum yaml_fault check_progress(struct yaml_stream *stream)
{
    ptrdiff_t n_directives = stream->parser.tag_directives.top - stream->parser.tag_directives.start;

    if (n_directives > DEFAULT_TAG_DIRECTIVES_N + YAML_TAG_DIRECTIVES_MAX) {
        return YAML_FAULT_TOO_MANY_TAGS;
    }
    uint64_t used_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID);
    if (stream->quiet_bytes < QUIET_BYTES || stream->quiet_deadline_ns > used_ns + QUIET_CPU_SAVED_MAX_NS) {
        stream->quiet_deadline_ns = used_ns + QUIET_CPU_SAVED_MAX_NS;
    } else if (used_ns > stream->quiet_deadline_ns) {
        return YAML_FAULT_TOO_SLOW;
    }
    return yield_to_caller(stream);
}

/* This is libyaml's read handler. It returns 1, or 0 to make the parser fail. */
static int read_input(void *ud, unsigned char *ret, size_t capacity, size_t *ret_len)
{
    struct yaml_stream *stream = ud;
    size_t len = MIN(capacity, stream->rest_bytes);

    stream->fault = check_progress(stream);
    if (stream->fault != YAML_FAULT_NONE) {
        return 0;
    }
    if (stream->quiet_bytes >= QUIET_BYTES) {
        len = MIN(len, QUIET_PIECE_BYTES);
    }
    memcpy(ret, stream->rest, len);
    stream->rest += len;
    stream->rest_bytes -= len;
    stream->quiet_bytes += len;
    stream->quiet_deadline_ns += (uint64_t)len * QUIET_CPU_PER_BYTE_NS;
    *ret_len = len;
    return 1;
}

bool yaml_stream_open(struct yaml_stream *stream, const char *bytes, size_t size)
{
    *stream = (struct yaml_stream){.rest = bytes, .rest_bytes = size};
    if (yaml_parser_initialize(&stream->parser) == 0) {
        return false;
    }
    yaml_parser_set_encoding(&stream->parser, YAML_UTF8_ENCODING);
    yaml_parser_set_input(&stream->parser, read_input, stream);
    return true;
}

enum yaml_fault yaml_stream_read(struct yaml_stream *stream, yaml_event_t *ret)
{
    enum yaml_fault fault = yield_to_caller(stream);

    if (fault != YAML_FAULT_NONE) {
        return fault;
    }
    if (yaml_parser_parse(&stream->parser, ret) == 0) {
        return stream->fault != YAML_FAULT_NONE ? stream->fault : YAML_FAULT_SYNTAX;
    }
    stream->quiet_bytes = 0;
    stream->last_event_end = ret->end_mark;
    return YAML_FAULT_NONE;
}

void yaml_stream_close(struct yaml_stream *stream)
{
    yaml_parser_delete(&stream->parser);
}
