/* Decides which values the settings have that a document omits. */

#include "document/cluster_document.h"
#include "table/arbiter.h"
#include "table/stored/kept_settings.h"
#include "table/timing.h"

struct settings cluster_get_default_settings(const struct table *table)
{
    struct settings settings = table_settings_default();

    settings.timing = table->timing; /* The automatic timing begins with the current one. */
    settings.range = timing_range_default();
    settings.retired = table->settings.retired; /* No document changes them. */
    TEXT_COPY(settings.arbiter, ARBITER_UNSET_STORED);
    return settings;
}

struct settings cluster_get_omitted_settings(const struct cluster_reader *reader)
{
    struct settings settings = reader->table->settings;

    switch (reader->omission) {
    case OMISSION_KEEPS:
        settings.timing = reader->table->timing;
        break;
    case OMISSION_RESETS:
        settings = cluster_get_default_settings(reader->table);
        break;
    case OMISSION_ROLLS_BACK:
        settings = cluster_get_default_settings(reader->table);
        kept_settings_copy_unknown(&settings, &reader->table->settings);
        break;
    }
    return settings;
}
