/* Supplies the settings that a kept document of an earlier release lacks. See kept_settings.h. */

#include "table/stored/kept_settings.h"

#include "table/stored/defaults.h"
#include "table/format.h"

void kept_settings_copy_unknown(struct settings *to, const struct settings *from)
{
    to->range = from->range;
    to->arbiter[0] = '\0'; /* That release had none, which is a choice here. */
    defaults_copy_missing(to, from, FORMAT_FIRST);
}
