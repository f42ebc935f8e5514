/* Reference counting for objects that contain libuv handles; see handles.h. */

#include "io/process/handles.h"

#include <stdlib.h>

#include "io/process/pages.h"

void *handles_new(uv_loop_t *loop, size_t size, void (*release)(void *self))
{
    struct handles *handles = pages_sparse(size);

    if (handles) {
        *handles = (struct handles){.loop = loop, .release = release, .fd = -1, .n_refs = 1};
    }
    return handles;
}

void handles_add(void *self, void *handle)
{
    struct handles *handles = self;

    if (handles->n_uv_handles == countof(handles->uv_handles)) {
        abort();
    }
    handles->uv_handles[handles->n_uv_handles] = handle;
    handles->uv_handles[handles->n_uv_handles]->data = self;
    handles->n_uv_handles++;
    handles->n_refs++;
}

void handles_add_timer(void *self, uv_timer_t *timer)
{
    const struct handles *handles = self;

    (void)uv_timer_init(handles->loop, timer); /* uv_timer_init() cannot fail. */
    handles_add(self, timer);
}

int handles_adopt_fd(void *self, int fd)
{
    struct handles *handles = self;

    handles->fd = fd;
    return MIN(fd, 0);
}

int handles_add_poll(void *self, uv_poll_t *poll, int fd, uv_poll_cb on_readable)
{
    const struct handles *handles = self;
    int err = handles_adopt_fd(self, fd);

    if (err < 0) {
        return err;
    }
    err = uv_poll_init(handles->loop, poll, fd);
    if (err < 0) {
        return err;
    }
    handles_add(self, poll);
    return uv_poll_start(poll, UV_READABLE, on_readable);
}

static void on_lasting_poll_event(uv_poll_t *handle, int status, int events)
{
    const struct lasting_poll *poll = (struct lasting_poll *)handle;

    if (status < 0 && uv_poll_start(handle, UV_READABLE, on_lasting_poll_event) < 0) {
        abort(); /* Starting fails only if another handle polls the same descriptor. */
    }
    poll->on_readable(handle, status, events);
}

int handles_start_lasting_poll(struct lasting_poll *poll, uv_poll_cb on_readable)
{
    poll->on_readable = on_readable;
    return uv_poll_start(&poll->handle, UV_READABLE, on_lasting_poll_event);
}

int handles_add_lasting_poll(void *self, struct lasting_poll *poll, int fd, uv_poll_cb on_readable)
{
    poll->on_readable = on_readable;
    return handles_add_poll(self, &poll->handle, fd, on_lasting_poll_event);
}

int handles_add_pipe(void *self, uv_pipe_t *pipe, int fd)
{
    const struct handles *handles = self;

    (void)uv_pipe_init(handles->loop, pipe, 0); /* uv_pipe_init() cannot fail. */
    handles_add(self, pipe);
    int err = uv_pipe_open(pipe, fd);
    if (err < 0) {
        fd_close(&fd);
    }
    return err;
}

void handles_add_ref(void *self)
{
    struct handles *handles = self;

    handles->n_refs++;
}

void handles_release_ref(void *self)
{
    struct handles *handles = self;

    handles->n_refs--;
    if (handles->n_refs > 0) {
        return;
    }
    fd_close(&handles->fd);
    if (handles->release) {
        handles->release(self);
    }
    free(self);
}

static void on_handle_closed(uv_handle_t *handle)
{
    handles_release_ref(handle->data);
}

void handles_close(void *self)
{
    struct handles *handles = self;

    if (!handles || handles->closed) {
        return;
    }
    handles->closed = true;
    FOR_FIRST(handle, handles->uv_handles, handles->n_uv_handles) {
        uv_close(*handle, on_handle_closed);
    }
    handles_release_ref(self);
}
