#ifndef VIPD_DAEMON_TURN_LIMIT_H
#define VIPD_DAEMON_TURN_LIMIT_H

/* Lets a debug build notice work that stalls the event loop. A turn is one iteration of that loop. */

/* Returns whether the calling thread's work since the previous call would have left a release build its
 * lease. */
bool turn_limit_end_turn(void);

#endif
