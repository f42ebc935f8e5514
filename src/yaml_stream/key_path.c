/* Looks up a key in nested YAML maps. See key_path.h. */

#include "yaml_stream/key_path.h"

#include <string.h>

#include "yaml_stream/stream.h"

/* Reads an event and returns its type, or YAML_NO_EVENT after a fault. */
static yaml_event_type_t read_event_type(struct yaml_stream *stream)
{
    yaml_event_t event;

    if (yaml_stream_read(stream, &event) != YAML_FAULT_NONE) {
        return YAML_NO_EVENT;
    }
    yaml_event_type_t type = event.type;
    yaml_event_delete(&event);
    return type;
}

/* Reads past one value, with all that it contains. Returns false after a fault. */
static bool skip_value(struct yaml_stream *stream)
{
    size_t depth = 0;

    do {
        yaml_event_type_t type = read_event_type(stream);

        if (type == YAML_NO_EVENT) {
            return false;
        }
        if (type == YAML_MAPPING_START_EVENT || type == YAML_SEQUENCE_START_EVENT) {
            depth++;
        } else if (type == YAML_MAPPING_END_EVENT || type == YAML_SEQUENCE_END_EVENT) {
            depth--;
        }
    } while (depth > 0);
    return true;
}

/* Reads a map up to its key `key`. Returns false if the next value is no map, or lacks that key. */
static bool read_up_to_key(struct yaml_stream *stream, const char *key)
{
    yaml_event_t event;

    if (read_event_type(stream) != YAML_MAPPING_START_EVENT) {
        return false;
    }
    while (yaml_stream_read(stream, &event) == YAML_FAULT_NONE) {
        bool is_key = event.type == YAML_SCALAR_EVENT;
        bool is_found = is_key && strcmp((const char *)event.data.scalar.value, key) == 0;

        yaml_event_delete(&event);
        if (is_found) {
            return true;
        }
        if (!is_key || !skip_value(stream)) {
            return false;
        }
    }
    return false;
}

static bool read_path(struct yaml_stream *stream, const char *const path[])
{
    if (read_event_type(stream) != YAML_STREAM_START_EVENT) {
        return false;
    }
    if (read_event_type(stream) != YAML_DOCUMENT_START_EVENT) {
        return false;
    }
    for (size_t i = 0; path[i] != NULL; i++) {
        if (!read_up_to_key(stream, path[i])) {
            return false;
        }
    }
    return true;
}

bool yaml_has_key_path(const char *text, size_t size, const char *const path[])
{
    struct yaml_stream stream = {0};

    if (!yaml_stream_open(&stream, text, size)) {
        return false;
    }
    bool is_found = read_path(&stream, path);
    yaml_stream_close(&stream);
    return is_found;
}
