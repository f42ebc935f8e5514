#ifndef VIPD_TABLE_STORED_RETIRED_VALUES_H
#define VIPD_TABLE_STORED_RETIRED_VALUES_H

/* The values that the formats before RETIRED_SETTINGS_FORMAT store for the retired settings
 * (base/retired_setting.h). They decide what an entry of such a format does to the table, which must be the
 * same on every version. Nothing else may depend on them. In later formats, they are all zero. */

#include <stdint.h>

struct retired_values
{
    uint32_t long_lease_ms;
    bool when_free;
    bool lacks_flap_damping;
    bool has_basic_alarms;
    bool ignores_last_backends;
    bool drain_keeps_vote;
    bool awaits_third_node;
    bool ignores_refused_clients;
    bool lacks_input_filter;
};

/* Sets the values that `format` cannot store to those that it implies. */
void retired_values_fill_missing(struct retired_values *values, uint32_t format);

/* Copies the values that `format` cannot store. */
void retired_values_copy_missing(struct retired_values *to, const struct retired_values *from,
                                 uint32_t format);

bool retired_values_equal(const struct retired_values *a, const struct retired_values *b);

#endif
