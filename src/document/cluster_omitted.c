/* Decides which values the settings have that a document omits. */

#include "document/cluster_document.h"
#include "table/arbiter.h"
#include "table/defaults.h"
#include "table/format.h"
#include "table/timing.h"

struct settings cluster_get_default_settings(const struct table *table)
{
    struct settings settings = table_settings_default();

    settings.timing = table->timing; /* The automatic timing begins with the current one. */
    if (table->format >= TIMING_CHANGE_FORMAT) {
        settings.range = timing_range_default();
    }
    TEXT_COPY(settings.arbiter, arbiter_get_default(table->format));
    return settings;
}

/* A kept document names every setting that its release had and used, so one that it omits was unused or
 * unknown. An unknown setting whose default has changed keeps its value, as it did in the upgrade. */
static struct settings get_settings_for_rollback(const struct table *table)
{
    struct settings settings = cluster_get_default_settings(table);

    settings.range = table->settings.range;
    defaults_copy_missing(&settings, &table->settings, FORMAT_FIRST);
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
        defaults_fill_missing(&settings, reader->table->format);
        break;
    case OMISSION_ROLLS_BACK:
        settings = get_settings_for_rollback(reader->table);
        break;
    }
    return settings;
}
