/* Asks the kernel of a stateless VIP's holder by a SYN whether it serves. See holder_syn.h. */

#include "daemon/vip/holder_syn.h"

#include <errno.h>
#include <sys/epoll.h>

#include "io/net/syn_probe.h"
#include "io/process/handles.h"

constexpr unsigned PROBES_MAX = 24; /* A further probe replaces the oldest one. */
constexpr unsigned PROBE_LIFETIME_MS = 70;

struct probe
{
    struct addr vip;
    int fd; /* negative if the element is free */
};

struct holder_syn
{
    struct handles handles; /* Its descriptor is an epoll instance with the sockets of the probes. */
    const struct context *context;
    uv_poll_t poll;
    uv_timer_t timer; /* It ends the probes when no further one has followed. */
    unsigned next_index;
    struct probe probes[PROBES_MAX];
};

/* Ends the probes whose sockets are ready, and posts the answers. A posted event may start further probes. */
static void receive_answers(struct holder_syn *syn)
{
    struct epoll_event ready;

    for (unsigned i = 0; i < PROBES_MAX && !syn->handles.closed; i++) {
        if (epoll_wait(syn->handles.fd, &ready, 1, 0) != 1) {
            return;
        }
        struct probe *probe = &syn->probes[ready.data.u32];
        bool is_answered = syn_probe_is_answered(probe->fd, &probe->vip);
        fd_close(&probe->fd);
        if (is_answered) {
            POST_EVENT(syn->context, EV_ECHO, .echo = probe->vip);
        }
    }
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    receive_answers(poll->data);
}

static void close_probes(void *self)
{
    struct holder_syn *syn = self;

    FOR_ALL(probe, syn->probes) {
        fd_close(&probe->fd);
    }
}

static void on_lifetime_over(uv_timer_t *timer)
{
    /* After a pause of this daemon, the timer fires before the loop has seen the answers. */
    receive_answers(timer->data);
    if (!uv_is_active((uv_handle_t *)timer)) {
        close_probes(timer->data);
    }
}

void holder_syn_send(struct holder_syn *syn, const struct addr *vip, unsigned ifindex)
{
    const struct node *self = context_find_node(syn->context, syn->context->self);
    struct probe *probe = &syn->probes[syn->next_index];
    struct epoll_event wanted = {.events = EPOLLOUT | EPOLLONESHOT, .data.u32 = syn->next_index};

    if (self == nullptr) {
        return;
    }
    syn->next_index = (syn->next_index + 1) % PROBES_MAX;
    fd_close(&probe->fd);
    probe->vip = *vip;
    probe->fd = syn_probe_start(&(struct endpoint){.addr = *vip, .port = self->at.port}, ifindex);
    if (probe->fd < 0 || epoll_ctl(syn->handles.fd, EPOLL_CTL_ADD, probe->fd, &wanted) < 0) {
        fd_close(&probe->fd); /* A probe that cannot be sent counts as unanswered. */
        return;
    }
    (void)uv_timer_start(&syn->timer, on_lifetime_over, PROBE_LIFETIME_MS,
                         0); /* Only a closed timer fails. */
}

struct holder_syn *holder_syn_open(const struct context *context)
{
    struct holder_syn *syn = HANDLES_NEW(struct holder_syn, context->loop, close_probes);

    if (syn == nullptr) {
        daemon_exit_without_memory();
    }
    syn->context = context;
    FOR_ALL(probe, syn->probes) {
        probe->fd = -1;
    }
    handles_add_timer(syn, &syn->timer);
    int fd = epoll_create1(EPOLL_CLOEXEC);
    (void)log_error(LOG_NETLINK, "echo",
                    handles_add_poll(syn, &syn->poll, fd < 0 ? -errno : fd, on_readable));
    return syn;
}

void holder_syn_close(struct holder_syn *syn)
{
    handles_close(syn);
}
