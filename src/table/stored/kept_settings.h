#ifndef VIPD_TABLE_STORED_KEPT_SETTINGS_H
#define VIPD_TABLE_STORED_KEPT_SETTINGS_H

/* A document that is kept for a rollback names every setting that its release had and used. So a setting that
 * it omits was unused or unknown. */

#include "table/table.h"

/* Copies the settings that an earlier release did not know, and whose default has changed. A rollback to a
 * document of that release keeps their values, as the upgrade did. It has no arbiter unless it names one. */
void kept_settings_copy_unknown(struct settings *to, const struct settings *from);

#endif
