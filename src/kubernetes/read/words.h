#ifndef VIPD_KUBERNETES_READ_WORDS_H
#define VIPD_KUBERNETES_READ_WORDS_H

/* Splits the lists in annotations and pools. */

#include "base/base.h"

#define WORD_SIZE 128

/*
 * Copies the next item of a list to `ret`, without the spaces around it, and advances *cursor. Returns false
 * after the last item. An item that is too long is cut, which leaves no valid address or prefix.
 */
bool words_take_next(const char **cursor, char separator, char ret[WORD_SIZE]);

#endif
