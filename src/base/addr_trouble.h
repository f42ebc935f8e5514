#ifndef VIPD_BASE_ADDR_TROUBLE_H
#define VIPD_BASE_ADDR_TROUBLE_H

/* Explains common mistakes in IP addresses that users type. */

/* Guesses why prefix_parse() rejected `text`. Returns a static message for the user, or NULL if the text has
 * none of the known mistakes. */
const char *prefix_trouble(const char *text);

#endif
