#ifndef VIPD_BASE_UTF8_H
#define VIPD_BASE_UTF8_H

/* Decodes UTF-8, and sanitises strings from users and other programs for logs, replies and terminals. Letters
 * of every language are kept. Characters that could forge a line or control a terminal are replaced.
 *
 * The decoder is vipd's own. libvipd links no library but libc, and the decoders of libc depend on the
 * locale or open files, which the validation of log entries in table/ must not. */

#include <stddef.h>
#include <stdint.h>

#define UTF8_INVALID UINT32_MAX /* the code point reported for a byte that is not valid UTF-8 */

/* Decodes the character at `text` into *ret_code. Returns its length in bytes. A byte that begins no valid
 * character has the length 1 and the code UTF8_INVALID. */
size_t utf8_decode_char(const char *text, uint32_t *ret_code);

/* Returns true for code points that are unsafe to print: control characters (C0, C1, DEL), line separators,
 * marks that change the direction of text, the byte-order mark, and UTF8_INVALID. */
bool utf8_is_control(uint32_t code);

/* Replaces, in place, each character for which utf8_is_control() is true with the printable ASCII character
 * `replacement`. */
void utf8_replace_controls(char *text, char replacement);

/* Returns true if `text` is not empty and has no space, no-break space or control character. */
bool utf8_is_word(const char *text);

/* Returns true for characters without width, which often come with text that is copied from web pages and
 * word processors. Of these, only U+200C and U+200D have a use: they control ligatures in some scripts. */
bool utf8_is_invisible(uint32_t code);

/* Returns true for non-ASCII spaces, such as the no-break space, which parsers do not treat as white space.
 */
bool utf8_is_non_ascii_space(uint32_t code);

/*
 * Copies `text` to `ret` for an error message, and writes misleading characters in the form <U+200B>.
 * Misleading characters are invisible characters, non-ASCII spaces, and Greek or Cyrillic letters in a word
 * that looks Latin. Other control characters become '?'. A result longer than `size` - 1 bytes is truncated
 * between characters. Returns `ret`.
 */
const char *utf8_escape_misleading(const char *text, char *ret, size_t size);

#endif
