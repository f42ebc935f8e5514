#ifndef VIPD_IO_STORE_LOOSE_FILE_H
#define VIPD_IO_STORE_LOOSE_FILE_H

/* A loose file lies in the data directory, outside of the database. Nothing depends on it, so it is not
 * synced, and a failure to write it is ignored. */

#include <stddef.h>

struct loose_file
{
    const char *name; /* a constant of base/data_files.h, or NULL if there is nothing to do */
    void *bytes;      /* the new content on the heap, or NULL to delete the file */
    size_t len;
};

/* Replaces or deletes the file in `directory`, and then calls loose_file_discard(). It waits for the disk.
 * Any thread may call it. */
void loose_file_write(struct loose_file *file, const char *directory);

/* Frees the content, and zeroes the struct. */
void loose_file_discard(struct loose_file *file);

#endif
