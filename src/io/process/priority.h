#ifndef VIPD_IO_PRIORITY_H
#define VIPD_IO_PRIORITY_H

/* The scheduler's regard for this process. A node that is kept from its heartbeats for longer than `suspect` is taken for
 * dead: on a host whose processors are all busy, it has to come before those who only compute. A nice value alone does not do:
 * it counts among the processes of one session or control group, not against those of others (sched(7), autogroups).
 *
 * So it is a real-time process, of the lowest such priority, for as long as it behaves like one: a thread that computes for
 * PRIORITY_BUSY_MS without a rest - with thousands of addresses at a time, or by a bug - goes on with PRIORITY_NICE, and
 * nobody is kept from ending it. Where it could not become a real-time thread again after that, it takes a rest instead.
 * After PRIORITY_SPIN_RESTS such rests without any other sleep, it is spinning, and rests after each PRIORITY_SLICE_MS until it sleeps. */

#define PRIORITY_NICE (-15)
#define PRIORITY_BUSY_MS 200  /* as the kernel counts: in ticks */
#define PRIORITY_PAUSE_MS 1000 /* until it may be a real-time thread again */
#define PRIORITY_REST_MS 10
#define PRIORITY_SPIN_RESTS 4
#define PRIORITY_SLICE_MS 8
#define PRIORITY_TURN_MS 1

/* Raises the calling process, to both if they are to be had, and to PRIORITY_NICE only from below. Needs CAP_SYS_NICE or
 * limits that allow it (RLIMIT_RTPRIO, RLIMIT_NICE: the systemd unit sets LimitRTPRIO= and Nice=), so before privileges are
 * dropped; what is refused stays as it was. Before the first thread: each has its own, from the thread that starts it. Takes
 * SIGXCPU. */
void priority_raise(void);

/* Returns whether the process had real-time priority after priority_raise(). It makes no system call. */
bool priority_was_raised(void);

/* For a thread that is about to rest: real-time again if it was that, had to stop, and the pause is over. Cheap. */
void priority_again(void);

/* Begins and ends a call in which the kernel does not sleep until it gets a lock, but tries again and again: meanwhile a real-time thread has
 * the ordinary priority, or whoever has the lock might not get the processor. */
void priority_lower(void);
void priority_restore(void);

/* Whether the calling thread is a real-time thread now. */
bool priority_is_realtime(void);

/* Children and threads that the calling thread starts from now on begin with the ordinary priority. */
void priority_keep(void);

/* For a process that only starts others, or a thread that computes for long in the kernel: no real-time priority any more; its nice value stays, and its children have the ordinary one. */
void priority_leave(void);

/* For a real-time thread that computes for long, to be called often: after each PRIORITY_TURN_MS of work it rests for as long, so that
 * those of the same priority and all others come to their turn. It has to hold no lock then. */
void priority_breathe(void);

#endif
