#ifndef VIPD_IO_PROCESS_HANDLES_H
#define VIPD_IO_PROCESS_HANDLES_H

/* The life of whatever has handles of the loop. libuv closes a handle in a later turn, so the memory around it is freed only when the last one is
 * closed. Such a struct begins with a struct handles; `self` is its address, and so is handle->data in each callback. */

#include <uv.h>

#include "base/heap.h"

struct handles
{
    uv_loop_t *loop;
    void (*release)(void *self);
    uv_handle_t *of[3];
    int fd;         /* closed in the end; -1: none */
    unsigned n;
    unsigned holds; /* its handles, what else it waits for, and one until handles_close() */
    bool closed;    /* handles_close() was called */
};

/* Zeros; NULL: there is no memory. release(), which may be NULL, is called last of all, before the memory is freed. */
#define HANDLES_NEW(type, loop, release) ((type *)handles_new(loop, sizeof(type), release))
void *handles_new(uv_loop_t *loop, size_t size, void (*release)(void *self));

/* A handle that has been initialised. */
void handles_add(void *self, void *handle);
void handles_timer(void *self, uv_timer_t *timer);
/* Each takes the descriptor over, also where it fails, and returns 0 or -errno. For `fd` they take a -errno, too, which they return. */
NODISCARD int handles_fd(void *self, int fd);
NODISCARD int handles_poll(void *self, uv_poll_t *poll, int fd, uv_poll_cb readable);
NODISCARD int handles_pipe(void *self, uv_pipe_t *pipe, int fd);

/* Something else than a handle refers to it, and does so no more. */
void handles_hold(void *self);
void handles_drop(void *self);

/* Closes the handles. Takes NULL, and may be called again while something holds it. */
void handles_close(void *self);
/* For the end of x_open(): returns `err`. If that is negative it is closed; else it becomes *ret, which is a pointer of its type. */
NODISCARD int handles_opened(void *self, int err, void *ret);

#endif
