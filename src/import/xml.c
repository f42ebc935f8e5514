#include "import/xml.h"

#include <expat.h>

#include "base/utf8.h"

#define DEPTH_MAX 64
#if XML_MAJOR_VERSION > 2 || XML_MINOR_VERSION >= 9 /* where the other name is deprecated */
#define XML_GetCurrentLineNumber XML_GetCurrentLineNumber64
#endif

struct reader
{
    struct import *import;
    XML_Parser parser;
    struct xml_element *open, *root;
    int depth;
};

static void start(void *user, const char *name, const char **attributes)
{
    struct reader *reader = user;
    struct arena *arena = &reader->import->arena;
    struct xml_element *element = arena_take(arena, sizeof *element), *parent = reader->open;

    *element = (struct xml_element){.name = arena_copy(arena, name, strlen(name)), .line = (int)XML_GetCurrentLineNumber(reader->parser), .parent = parent};
    for (; attributes[element->n_attributes] != NULL; element->n_attributes++) {
        char *text = arena_copy(arena, attributes[element->n_attributes], strlen(attributes[element->n_attributes]));

        utf8_clean(text, '?'); /* &#127; and the like */
        element->attributes = arena_room(arena, element->attributes, (size_t)element->n_attributes, sizeof *element->attributes);
        element->attributes[element->n_attributes] = text;
    }
    if (parent == NULL) {
        reader->root = element;
    } else if (parent->first == NULL) {
        parent->first = element;
    } else {
        parent->last->next = element;
    }
    if (parent != NULL) {
        parent->last = element;
    }
    reader->open = element;
    if (++reader->depth > DEPTH_MAX) {
        XML_StopParser(reader->parser, XML_FALSE);
    }
}

static void end(void *user, const char *name)
{
    struct reader *reader = user;

    reader->open = reader->open->parent;
    reader->depth--;
}

struct xml_element *xml_read(struct import *import, const struct source *source)
{
    struct reader reader = {.import = import, .parser = XML_ParserCreate("UTF-8")};

    if (reader.parser == NULL) {
        abort();
    }
    XML_SetUserData(reader.parser, &reader);
    XML_SetElementHandler(reader.parser, start, end);
    bool is_read = XML_Parse(reader.parser, source->bytes, (int)source->size, XML_TRUE) == XML_STATUS_OK;
    if (!is_read) {
        note(import, IMPORT_ERROR, (struct place){source->path, (int)XML_GetCurrentLineNumber(reader.parser)}, "", "this is no XML, or cut short: %s",
             XML_ErrorString(XML_GetErrorCode(reader.parser)));
    }
    XML_ParserFree(reader.parser);
    return is_read ? reader.root : NULL;
}

const char *xml_attribute(const struct xml_element *element, const char *name)
{
    for (int i = 0; i < element->n_attributes; i += 2) {
        if (streq(element->attributes[i], name)) {
            return element->attributes[i + 1];
        }
    }
    return NULL;
}

const struct xml_element *xml_next(const struct xml_element *top, const struct xml_element *after)
{
    const struct xml_element *at = after != NULL ? after : top;

    if (at->first != NULL) {
        return at->first;
    }
    while (at != top && at->next == NULL) {
        at = at->parent;
    }
    return at == top ? NULL : at->next;
}
