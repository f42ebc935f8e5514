#ifndef VIPD_IMPORT_XML_H
#define VIPD_IMPORT_XML_H

/* A tree of XML elements and their attributes. It is parsed with expat, which ignores the text between the
 * elements, or built by the reader of another notation. */

#include "import/import_private.h"

struct xml_element
{
    const char *name;
    int line;
    size_t number;              /* unique among the elements of an import */
    const char **attributes;    /* attribute names and values, alternating */
    size_t n_attribute_strings; /* length of `attributes`, which is twice the number of attributes */
    struct xml_element *parent;
    struct xml_element *first_child;
    struct xml_element *last_child;
    struct xml_element *next;
};

/*
 * Parses an input file as XML. Returns the root element, which is in the import's arena. On failure, adds an
 * error note and returns NULL.
 */
struct xml_element *xml_parse_source(struct import *import, const struct import_source *source);

/* Returns the value of an element's attribute, or NULL if the element does not have it. */
const char *xml_find_attribute(const struct xml_element *element, const char *name);

/* Returns the value of an element's attribute, or "" if the element does not have it. */
const char *xml_get_attribute(const struct xml_element *element, const char *name);

/* Returns whether an element has this tag name. `element` may be NULL. */
bool xml_has_tag(const struct xml_element *element, const char *tag);

/* Makes an element, as the last child of `parent` unless that is NULL. `name` is not copied. Returns the
 * element, which is in the import's arena. */
struct xml_element *xml_add_element(struct import *import, struct xml_element *parent, const char *name,
                                    int line);

/* Makes an element that has no parent the last child of `parent`. */
void xml_append_child(struct xml_element *parent, struct xml_element *child);

/* Adds an attribute, which hides an earlier one of the same name. The strings are not copied. */
void xml_add_attribute(struct import *import, struct xml_element *element, const char *name,
                       const char *value);

/* Walks the tree below `top` in document order. Returns the element that follows `after`, or the first one if
 * `after` is NULL. Returns NULL after the last element. */
const struct xml_element *xml_next_element(const struct xml_element *top, const struct xml_element *after);

#endif
