#include "io/process/handles.h"

#include "io/process/pages.h"

void *handles_new(uv_loop_t *loop, size_t size, void (*release)(void *self))
{
    struct handles *handles = pages_sparse(size);

    if (handles) {
        *handles = (struct handles){.loop = loop, .release = release, .fd = -1, .holds = 1};
    }
    return handles;
}

void handles_add(void *self, void *handle)
{
    struct handles *handles = self;

    if (handles->n == LENGTH(handles->of)) {
        abort();
    }
    handles->of[handles->n] = handle;
    handles->of[handles->n++]->data = self;
    handles->holds++;
}

void handles_timer(void *self, uv_timer_t *timer)
{
    (void)uv_timer_init(((struct handles *)self)->loop, timer); /* cannot fail */
    handles_add(self, timer);
}

int handles_fd(void *self, int fd)
{
    ((struct handles *)self)->fd = fd;
    return MIN(fd, 0);
}

int handles_poll(void *self, uv_poll_t *poll, int fd, uv_poll_cb readable)
{
    int err = handles_fd(self, fd) ? fd : uv_poll_init(((struct handles *)self)->loop, poll, fd);

    if (err) {
        return err;
    }
    handles_add(self, poll);
    return uv_poll_start(poll, UV_READABLE, readable);
}

int handles_pipe(void *self, uv_pipe_t *pipe, int fd)
{
    (void)uv_pipe_init(((struct handles *)self)->loop, pipe, 0); /* cannot fail */
    handles_add(self, pipe);
    int err = fd < 0 ? fd : uv_pipe_open(pipe, fd);
    if (err) {
        fd_close(&fd);
    }
    return err;
}

void handles_hold(void *self)
{
    ((struct handles *)self)->holds++;
}

void handles_drop(void *self)
{
    struct handles *handles = self;

    if (--handles->holds > 0) {
        return;
    }
    fd_close(&handles->fd);
    if (handles->release) {
        handles->release(self);
    }
    free(self);
}

static void on_closed(uv_handle_t *handle)
{
    handles_drop(handle->data);
}

void handles_close(void *self)
{
    struct handles *handles = self;

    if (!handles || handles->closed) {
        return;
    }
    handles->closed = true;
    FOR_FIRST(handle, handles->of, handles->n) {
        uv_close(*handle, on_closed);
    }
    handles_drop(self);
}

int handles_opened(void *self, int err, void *ret)
{
    if (err < 0) {
        handles_close(self);
    } else {
        memcpy(ret, &self, sizeof self);
    }
    return err;
}
