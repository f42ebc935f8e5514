#ifndef VIPD_IO_LOCK_H
#define VIPD_IO_LOCK_H

/* Mutexes that the real-time event loop can share with threads of lower priority. */

#include <pthread.h>

/* Initialises a mutex with priority inheritance. Its holder runs with the priority of any thread that waits
 * for it, even if the holder has lost its own real-time priority (priority.h). Returns 0 or -errno. */
int lock_init_priority_inheriting(pthread_mutex_t *mutex);

#endif
