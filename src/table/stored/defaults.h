#ifndef VIPD_TABLE_STORED_DEFAULTS_H
#define VIPD_TABLE_STORED_DEFAULTS_H

/* This module lists the defaults that have changed between releases. Each is a setting, and a cluster keeps
 * the value of the release that created it (docs/design/formats.md, "Older stored data").
 *
 * In memory, table->settings has the right values even while the data format cannot store them. Code that
 * uses such a setting therefore does not test the format. */

#include "table/attribute/attribute.h"

/* A setting has one such row for each of its earlier defaults. */
struct changed_default
{
    const char *name; /* the setting's name in SETTING_ATTRIBUTES, whose `standard` is the new default */
    uint32_t earlier_since; /* the first data format with the earlier value, or 0 if all older ones have it */
    uint32_t format;        /* the first data format with a newer default */
    uint32_t earlier_value;
};

extern const struct changed_default CHANGED_DEFAULTS[];
extern const int CHANGED_DEFAULTS_N;

/* Returns the row of SETTING_ATTRIBUTES whose default has changed. */
const struct attribute *defaults_get_setting(const struct changed_default *change);

/* Returns how the default of an attribute first changed, or NULL if it never has. */
const struct changed_default *defaults_find_change(const struct attribute *attribute);

/* Returns the default of a numeric or boolean attribute in a cluster with the given data format. */
uint32_t defaults_get_value(const struct attribute *attribute, uint32_t format);

/* Returns whether the data format can store the value that a numeric or boolean setting has in `settings`. */
bool defaults_can_store(const struct attribute *setting, const struct settings *settings, uint32_t format);

/* Completes settings that were decoded from `format`: those that it cannot store get its defaults. */
void defaults_fill_missing(struct settings *settings, uint32_t format);

/* Copies the settings whose default has changed, and that `format` cannot store. */
void defaults_copy_missing(struct settings *to, const struct settings *from, uint32_t format);

/* Switches the table to a newer data format, and keeps the cluster's behaviour as far as that format can
 * store it. */
void defaults_switch_format(struct table *table, uint32_t format);

#endif
