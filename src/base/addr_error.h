#ifndef VIPD_BASE_ADDR_ERROR_H
#define VIPD_BASE_ADDR_ERROR_H

/* Explains common mistakes in IP addresses that users type. */

/* Guesses why prefix_parse() rejected `text`. Returns a static message for the user, or NULL if the text has
 * none of the known mistakes. */
const char *prefix_explain_error(const char *text);

#endif
