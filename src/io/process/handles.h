#ifndef VIPD_IO_PROCESS_HANDLES_H
#define VIPD_IO_PROCESS_HANDLES_H

/* The common life cycle of all objects that contain libuv handles.
 *
 * libuv finishes closing a handle in a later loop iteration, so such an object is reference-counted, and is
 * freed only after its last handle has been closed. The object's struct begins with a struct handles. The
 * parameter `self` is the object's address, which is also handle->data in the callbacks of its handles.
 *
 * A constructor calls HANDLES_NEW() and adds its handles. If a step fails, it calls handles_close(), just as
 * the destructor does. Only the event loop may call these functions. */

#include <uv.h>

#include "base/heap.h"

#define HANDLES_PER_OBJECT_MAX 3

struct handles
{
    uv_loop_t *loop;
    void (*release)(void *self);
    uv_handle_t *uv_handles[HANDLES_PER_OBJECT_MAX];
    int fd; /* a descriptor that is closed when the object is freed, or a negative number */
    unsigned n_uv_handles;

    /* The object has one reference until handles_close(), one for each open handle, and one for each
     * handles_add_ref(). */
    unsigned n_refs;

    bool closed; /* handles_close() has been called. */
};

/*
 * Allocates a zeroed object whose first member is a struct handles. release(), which may be NULL, is called
 * directly before the object is freed. Returns NULL if memory runs out.
 */
#define HANDLES_NEW(type, loop, release) ((type *)handles_new(loop, sizeof(type), release))
void *handles_new(uv_loop_t *loop, size_t size, void (*release)(void *self));

/* Registers an initialised libuv handle of any type with the object, so that handles_close() closes it. */
void handles_add(void *self, void *handle);

/* Initialises a timer, and registers it with the object. */
void handles_add_timer(void *self, uv_timer_t *timer);

/*
 * Makes the object the owner of the descriptor `fd`. Returns 0. If `fd` is itself a -errno from a failed
 * call, returns that.
 */
[[nodiscard]] int handles_adopt_fd(void *self, int fd);

/* Registers a poll handle that calls on_readable() for `fd`. The object owns the descriptor even after a
 * failure. Returns 0 or -errno. `fd` may itself be a -errno, which is then returned. */
[[nodiscard]] int handles_add_poll(void *self, uv_poll_t *poll, int fd, uv_poll_cb on_readable);

/* A poll handle for a socket that stays usable after an error, such as the overrun of a netlink socket. libuv
 * stops an ordinary poll handle at the first error. */
struct lasting_poll
{
    uv_poll_t handle;
    uv_poll_cb on_readable;
};

/* Starts a lasting poll whose handle is initialised. on_readable() is also called for an error, which it must
 * clear by reading from the socket. It may stop or close the handle. Returns 0 or -errno. */
int handles_start_lasting_poll(struct lasting_poll *poll, uv_poll_cb on_readable);

/* Registers and starts a lasting poll, as handles_add_poll() does for an ordinary one. */
[[nodiscard]] int handles_add_lasting_poll(void *self, struct lasting_poll *poll, int fd,
                                           uv_poll_cb on_readable);

/* Registers a pipe handle for the descriptor `fd`, which the caller no longer owns, even after a failure.
 * Returns 0 or -errno. */
[[nodiscard]] int handles_add_pipe(void *self, uv_pipe_t *pipe, int fd);

/* Takes a reference, which keeps the object's memory valid after handles_close(). */
void handles_add_ref(void *self);

/* Releases a reference, and frees the object if that reference was the last. */
void handles_release_ref(void *self);

/* Closes all handles of the object, which is freed when no reference remains. `self` may be NULL. A repeated
 * call does nothing, provided that a reference still keeps the object alive. */
void handles_close(void *self);

#endif
