#ifndef VIPD_IO_PAGES_H
#define VIPD_IO_PAGES_H

#include "base/base.h"

/* As calloc(), for arrays of which little is used: they take only the small pages that are touched, also where the host gives huge ones by default. */
void *pages_sparse(size_t size);

/* Gives the memory of whole pages within [memory, memory + size) back to the kernel: what was in them is lost, the next look
 * finds zeros. Of memory of this process alone (malloc, calloc); of what is not a whole page nothing changes. For what is
 * large, and needed only now and then. */
void pages_give_back(void *memory, size_t size);

/* Has the kernel provide this memory now and in one go, which costs a part of a fault for each page. What is in it stays. For what is large and
 * about to be filled. */
void pages_take(void *memory, size_t size);

/* The same in pages of 2 MiB, where the host has them at hand: it may look for them for a while, so this is for a start. */
void pages_take_large(void *memory, size_t size);

#endif
