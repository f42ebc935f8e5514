#include "table/stored/retired_values.h"

#include <string.h>

#include "table/format.h"

#define IMPLIED_LONG_LEASE_MS 180000

void retired_values_fill_missing(struct retired_values *values, uint32_t format)
{
    if (format >= RETIRED_SETTINGS_FORMAT) {
        *values = (struct retired_values){0};
        return;
    }
    const struct retired_values implied = {
        .long_lease_ms = IMPLIED_LONG_LEASE_MS,
        .when_free = format < 6,
        .lacks_flap_damping = true,
        .has_basic_alarms = true,
        .ignores_last_backends = format < 7,
        .drain_keeps_vote = format == 7,
        .awaits_third_node = true,
        .ignores_refused_clients = true,
        .lacks_input_filter = true,
    };
    retired_values_copy_missing(values, &implied, format);
}

void retired_values_copy_missing(struct retired_values *to, const struct retired_values *from,
                                 uint32_t format)
{
    if (format < 6) {
        to->long_lease_ms = from->long_lease_ms;
    }
    if (format < 7) {
        to->when_free = from->when_free;
        to->lacks_flap_damping = from->lacks_flap_damping;
    }
    if (format < 8) {
        to->has_basic_alarms = from->has_basic_alarms;
        to->ignores_last_backends = from->ignores_last_backends;
        to->drain_keeps_vote = from->drain_keeps_vote;
        to->awaits_third_node = from->awaits_third_node;
    }
    if (format < 9) {
        to->ignores_refused_clients = from->ignores_refused_clients;
        to->lacks_input_filter = from->lacks_input_filter;
    }
}

bool retired_values_equal(const struct retired_values *a, const struct retired_values *b)
{
    return memcmp(a, b, sizeof *a) == 0; /* The struct has no padding. */
}
