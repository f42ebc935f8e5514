#ifndef VIPD_BASE_RETIRED_SETTING_H
#define VIPD_BASE_RETIRED_SETTING_H

/* The settings that earlier releases had. Scripts, exports and kept documents still name them, so they are
 * accepted with a notice, and their values are ignored. */

struct retired_setting
{
    const char *name; /* in commands and documents */
    const char *key;  /* in the request "settings.set" */
    const char *rule; /* what holds in every cluster, as a clause */
};

#define RETIRED_SETTINGS_N 9

extern const struct retired_setting RETIRED_SETTINGS[RETIRED_SETTINGS_N];

/* The arguments are the setting's name and its rule. */
#define RETIRED_SETTING_NOTICE "note: the setting %s is retired and has no effect: %s"

/* Returns the retired setting with that name or key, or NULL if there is none. */
const struct retired_setting *retired_setting_find(const char *name);

#endif
