/* Initialises mutexes with priority inheritance; see lock.h. */

#include "io/process/lock.h"

int lock_init_priority_inheriting(pthread_mutex_t *mutex)
{
    pthread_mutexattr_t attributes;
    int err = pthread_mutexattr_init(&attributes);

    if (err != 0) {
        return -err;
    }
    /* If priority inheritance is not supported, an ordinary mutex is used. */
    (void)pthread_mutexattr_setprotocol(&attributes, PTHREAD_PRIO_INHERIT);
    err = pthread_mutex_init(mutex, &attributes);
    (void)pthread_mutexattr_destroy(&attributes);
    return -err;
}
