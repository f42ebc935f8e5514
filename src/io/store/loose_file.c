/* Writes a file whose loss does no harm. See loose_file.h. */

#include "io/store/loose_file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/base.h"
#include "base/data_files.h"
#include "base/file.h"

/* The file keeps its old content if the new one cannot be written. */
static void replace_file(const struct loose_file *file, const char *directory, const char *path)
{
    char new_path[PATH_MAX];

    TEXT_PRINT(new_path, "%.*s/" DATA_FILE_UNFINISHED, PATH_MAX - NAME_MAX, directory);
    if (file_replace(path, new_path, file->bytes, file->len, nullptr) != 0) {
        (void)unlink(new_path); /* Otherwise the next write reuses the file. */
    }
}

void loose_file_write(struct loose_file *file, const char *directory)
{
    char path[PATH_MAX];

    if (file->name == NULL) {
        return;
    }
    TEXT_PRINT(path, "%.*s/%s", PATH_MAX - NAME_MAX, directory, file->name);
    if (file->bytes != NULL) {
        replace_file(file, directory, path);
    } else {
        (void)unlink(path); /* The file may never have been written. */
    }
    loose_file_discard(file);
}

void loose_file_discard(struct loose_file *file)
{
    free(file->bytes);
    *file = (struct loose_file){0};
}
