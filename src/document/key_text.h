#ifndef VIPD_DOCUMENT_KEY_TEXT_H
#define VIPD_DOCUMENT_KEY_TEXT_H

/* The text of a key file: one or two keys of 64 hexadecimal digits each, as people's editors and shells save them. */

#include "document/config.h"

#define KEY_TEXT_MAX 1024 /* bytes of a key file; two lines with everything that is passed over are far shorter */
#define KEY_TEXT_WHY_SIZE 160

/* 0, or -EINVAL with the cause in ret_why, which shows nothing of a key. A byte-order mark, UTF-16, carriage returns, blanks around
 * a key, empty lines and comments (#) are passed over; two keys may also stand in one line. `text` is overwritten. */
NODISCARD int key_text_parse(char *text, size_t len, struct config_keys *ret, char ret_why[KEY_TEXT_WHY_SIZE]);

#endif
