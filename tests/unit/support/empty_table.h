#ifndef VIPD_TESTS_EMPTY_TABLE_H
#define VIPD_TESTS_EMPTY_TABLE_H

/*
 * A fast table_init() for tests. A table has more than 60 MB, of which a test uses a small part. Writing all
 * of it for each case would take most of the unit tests' time.
 */

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "table/format.h"
#include "table/table.h"

/* A page that was only read is the shared page of zeros, which is much faster to read than to write. */
static inline void zero_written_pages(uint8_t *begin, size_t size, size_t page_size)
{
    for (uint8_t *page = begin; page < begin + size; page += page_size) {
        bool is_zero = page[0] == 0 && memcmp(page, page + 1, page_size - 1) == 0;

        if (!is_zero) {
            memset(page, 0, page_size);
        }
    }
}

/* Pages that are not resident are discarded instead of written, which also covers those in swap space. */
static inline void zero_pages(uint8_t *begin, size_t n_pages, size_t page_size)
{
    uint8_t *residence = malloc(n_pages);

    if (!residence || mincore(begin, n_pages * page_size, residence) != 0) {
        abort();
    }
    for (size_t first = 0, end = 0; first < n_pages; first = end) {
        bool is_resident = residence[first] & 1;

        while (end < n_pages && (residence[end] & 1) == is_resident) {
            end++;
        }
        uint8_t *run = begin + first * page_size;
        size_t size = (end - first) * page_size;

        if (is_resident || madvise(run, size, MADV_DONTNEED) != 0) {
            zero_written_pages(run, size, page_size);
        }
    }
    free(residence);
}

/* Has the same result as table_init(). The table must be on the heap, or be static without an initialiser. */
static inline void make_table_empty(struct table *table)
{
    size_t page_size = (size_t)sysconf(_SC_PAGESIZE);
    uint8_t *bytes = (uint8_t *)table;
    size_t head_size = page_size - (uintptr_t)bytes % page_size;
    size_t n_pages = (sizeof *table - head_size) / page_size;
    size_t tail_offset = head_size + n_pages * page_size;

    memset(bytes, 0, head_size);
    zero_pages(bytes + head_size, n_pages, page_size);
    memset(bytes + tail_offset, 0, sizeof *table - tail_offset);
    table->format = FORMAT_FIRST;
}

#endif
