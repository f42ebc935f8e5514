#ifndef VIPD_IMPORT_XML_H
#define VIPD_IMPORT_XML_H

/* Parses XML with expat into a tree of elements and their attributes. Text between the elements is ignored.
 */

#include "import/import_private.h"

struct xml_element
{
    const char *name;
    int line;
    const char **attributes; /* attribute names and values, alternating */
    int n_attribute_strings; /* length of `attributes`, which is twice the number of attributes */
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

/* Walks the tree below `top` in document order. Returns the element that follows `after`, or the first one if
 * `after` is NULL. Returns NULL after the last element. */
const struct xml_element *xml_next_element(const struct xml_element *top, const struct xml_element *after);

#endif
