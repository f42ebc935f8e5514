/* Builds a tree of XML elements from the callbacks of expat. */

#include "import/pacemaker/xml.h"

#include <expat.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"

#define NESTING_DEPTH_MAX 64

/* Newer versions of expat deprecate XML_GetCurrentLineNumber() in favour of the 64-bit variant. */
#if XML_MAJOR_VERSION > 2 || XML_MINOR_VERSION >= 9
#define XML_GetCurrentLineNumber XML_GetCurrentLineNumber64
#endif

struct xml_reader
{
    struct import *import;
    XML_Parser parser;
    struct xml_element *root;
    struct xml_element *open; /* innermost element whose end tag has not been read yet */
    int depth;
};

void xml_append_child(struct xml_element *parent, struct xml_element *child)
{
    child->parent = parent;
    if (parent->last_child == NULL) {
        parent->first_child = child;
    } else {
        parent->last_child->next = child;
    }
    parent->last_child = child;
}

struct xml_element *xml_add_element(struct import *import, struct xml_element *parent, const char *name,
                                    int line)
{
    struct xml_element *element = arena_alloc(&import->arena, sizeof *element);

    element->name = name;
    element->line = line;
    element->number = import->n_xml_elements++;
    if (parent != NULL) {
        xml_append_child(parent, element);
    }
    return element;
}

void xml_add_attribute(struct import *import, struct xml_element *element, const char *name,
                       const char *value)
{
    APPEND(import, element->attributes, element->n_attribute_strings, name);
    APPEND(import, element->attributes, element->n_attribute_strings, value);
}

static void open_element_at_start_tag(void *user, const char *name, const char **attributes)
{
    struct xml_reader *reader = user;
    struct import *import = reader->import;
    struct xml_element *element =
        xml_add_element(import, reader->open, IMPORT_COPY(import, name, strlen(name)),
                        (int)XML_GetCurrentLineNumber(reader->parser));

    for (const char **attribute = attributes; *attribute != NULL; attribute += 2) {
        char *value = IMPORT_COPY(import, attribute[1], strlen(attribute[1]));

        /* A character reference such as &#127; can produce a control character. */
        utf8_replace_controls(value, '?');
        xml_add_attribute(import, element, IMPORT_COPY(import, attribute[0], strlen(attribute[0])), value);
    }
    if (reader->open == NULL) {
        reader->root = element;
    }
    reader->open = element;
    reader->depth++;
    if (reader->depth > NESTING_DEPTH_MAX) {
        XML_StopParser(reader->parser, XML_FALSE);
    }
}

static void close_element_at_end_tag(void *user, const char *name)
{
    struct xml_reader *reader = user;

    reader->open = reader->open->parent;
    reader->depth--;
}

struct xml_element *xml_parse_source(struct import *import, const struct import_source *source)
{
    struct xml_reader reader = {.import = import, .parser = XML_ParserCreate("UTF-8")};

    if (reader.parser == NULL) {
        abort();
    }
    XML_SetUserData(reader.parser, &reader);
    XML_SetElementHandler(reader.parser, open_element_at_start_tag, close_element_at_end_tag);
    if (XML_Parse(reader.parser, source->bytes, (int)source->size, XML_TRUE) != XML_STATUS_OK) {
        struct place at = {source->path, (int)XML_GetCurrentLineNumber(reader.parser)};

        import_add_note(import, IMPORT_ERROR, at, "", "this file is not valid XML, or is truncated: %s",
                        XML_ErrorString(XML_GetErrorCode(reader.parser)));
        reader.root = NULL;
    }
    XML_ParserFree(reader.parser);
    return reader.root;
}

const char *xml_find_attribute(const struct xml_element *element, const char *name)
{
    for (size_t end = element->n_attribute_strings; end > 0; end -= 2) {
        if (streq(element->attributes[end - 2], name)) {
            return element->attributes[end - 1];
        }
    }
    return NULL;
}

const char *xml_get_attribute(const struct xml_element *element, const char *name)
{
    const char *value = xml_find_attribute(element, name);

    return value != NULL ? value : "";
}

bool xml_has_tag(const struct xml_element *element, const char *tag)
{
    return element != NULL && streq(element->name, tag);
}

const struct xml_element *xml_next_element(const struct xml_element *top, const struct xml_element *after)
{
    const struct xml_element *element = after != NULL ? after : top;

    if (element->first_child != NULL) {
        return element->first_child;
    }
    while (element != top && element->next == NULL) {
        element = element->parent;
    }
    return element == top ? NULL : element->next;
}
