/* This file supplies the values of settings that an older data format cannot store. See defaults.h. */

#include "table/stored/defaults.h"

#include <stdlib.h>

#include "table/arbiter.h"
#include "table/timing.h"

const struct changed_default CHANGED_DEFAULTS[] = {
    {"bgp.as-path", 0, 6, true}, {"bgp.extensions", 0, 6, true},        {"bgp.port", 0, 6, true},
    {"bgp.table", 0, 6, true},   {"min-lease", 0, 7, MIN_LEASE_TIMING}, {"min-lease", 7, 8, MIN_LEASE_AUTO},
    {"pair-voters", 0, 6, true}, {"unit-failure-expiry", 0, 8, 0},      {"unit-kill-after", 0, 8, 0},
};
const int CHANGED_DEFAULTS_N = countof(CHANGED_DEFAULTS);

const struct attribute *defaults_get_setting(const struct changed_default *change)
{
    FOR_FIRST(setting, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        if (streq(setting->name, change->name)) {
            return setting;
        }
    }
    abort();
}

static bool is_change_of(const struct changed_default *change, const struct attribute *attribute)
{
    /* An attribute of another kind of object may have the same name. */
    return streq(change->name, attribute->name) && defaults_get_setting(change) == attribute;
}

const struct changed_default *defaults_find_change(const struct attribute *attribute)
{
    FOR_ALL(change, CHANGED_DEFAULTS) {
        if (is_change_of(change, attribute)) {
            return change;
        }
    }
    return NULL;
}

uint32_t defaults_get_value(const struct attribute *attribute, uint32_t format)
{
    FOR_ALL(change, CHANGED_DEFAULTS) {
        if (is_change_of(change, attribute) && format >= change->earlier_since && format < change->format) {
            return change->earlier_value;
        }
    }
    return attribute->standard;
}

bool defaults_can_store(const struct attribute *setting, const struct settings *settings, uint32_t format)
{
    if (setting->since > format) {
        return false;
    }
    return setting->standard_since <= format || attribute_get_number(setting, settings) != setting->standard;
}

void defaults_fill_missing(struct settings *settings, uint32_t format)
{
    FOR_FIRST(setting, SETTING_ATTRIBUTES, SETTING_ATTRIBUTES_N) {
        /* The decoder has set the missing fields to zero. */
        bool is_always_zero = setting->standard == 0 && defaults_find_change(setting) == NULL;

        if (!is_always_zero && !defaults_can_store(setting, settings, format)) {
            attribute_set_number(setting, settings, defaults_get_value(setting, format));
        }
    }
    retired_values_fill_missing(&settings->retired, format);
}

void defaults_copy_missing(struct settings *to, const struct settings *from, uint32_t format)
{
    FOR_ALL(change, CHANGED_DEFAULTS) {
        const struct attribute *setting = defaults_get_setting(change);

        if (!defaults_can_store(setting, from, format)) {
            attribute_set_number(setting, to, attribute_get_number(setting, from));
        }
    }
    retired_values_copy_missing(&to->retired, &from->retired, format);
}

void defaults_switch_format(struct table *table, uint32_t format)
{
    /* Earlier releases did not add a second voter to a pair, but they did not take one away either. */
    if (table->format < PAIR_FORMAT && __builtin_popcountll(table->voters) > 1) {
        table->settings.pair_has_one_voter = false;
    }
    if (format >= RETIRED_SETTINGS_FORMAT) {
        /* No node that could rely on a long lease runs in this format. */
        table->long_lease = (struct long_lease){.phase = LONG_LEASE_NONE};
    }
    if (format >= READINESS_FORMAT) {
        dead_ports_drop(table);
    }
    table->format = format;
    defaults_fill_missing(&table->settings, format);
}
