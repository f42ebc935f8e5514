/* Warnings and notes about the files, each with its file and line. */

#include "import/import_private.h"

#define SAME_MAX 8 /* notes that say the same of the same keyword; then one says how many more there are */

void note(struct import *import, enum import_weight weight, struct place at, const char *keyword, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    const char *text = arena_vprint(&import->arena, format, args);
    va_end(args);
    import->failed |= weight == IMPORT_ERROR;
    import->notes = arena_room(&import->arena, import->notes, import->n_notes, sizeof *import->notes);
    import->notes[import->n_notes++] =
        (struct import_note){.weight = weight, .file = at.file, .line = at.line, .keyword = keyword, .text = text};
}

static int compare_meaning(const void *a, const void *b)
{
    const struct import_note *one = a, *other = b;
    int differ = strcmp(one->keyword, other->keyword);

    differ = differ != 0 ? differ : strcmp(one->text, other->text);
    differ = differ != 0 ? differ : strcmp(one->file, other->file);
    return differ != 0 ? differ : one->line - other->line;
}

static int compare_place(const void *a, const void *b)
{
    const struct import_note *one = a, *other = b;
    int differ = strcmp(one->file, other->file);

    differ = differ != 0 ? differ : one->line - other->line;
    differ = differ != 0 ? differ : strcmp(one->keyword, other->keyword);
    return differ != 0 ? differ : strcmp(one->text, other->text);
}

static bool same_meaning(const struct import_note *a, const struct import_note *b)
{
    return streq(a->keyword, b->keyword) && streq(a->text, b->text);
}

void notes_sort(struct import *import)
{
    struct import_note *notes = import->notes;
    size_t kept = 0;

    if (import->n_notes == 0) {
        return;
    }
    qsort(notes, import->n_notes, sizeof *notes, compare_meaning);
    for (size_t i = 0, n; i < import->n_notes; i += n) {
        size_t distinct = 0;

        for (n = 0; i + n < import->n_notes && same_meaning(&notes[i], &notes[i + n]); n++) {
            const struct import_note *last = kept > 0 ? &notes[kept - 1] : NULL;
            struct import_note one = notes[i + n];

            if (distinct > 0 && last->line == one.line && streq(last->file, one.file)) {
                continue; /* a line that was read several times */
            }
            distinct++;
            if (distinct <= SAME_MAX) {
                notes[kept++] = one;
            }
        }
        if (distinct > SAME_MAX) {
            notes[kept - 1].text = IMPORT_PRINT(import, "%s (and in %zu lines more)", notes[kept - 1].text, distinct - SAME_MAX);
        }
    }
    import->n_notes = kept;
    qsort(notes, kept, sizeof *notes, compare_place);
}
