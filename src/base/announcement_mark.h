#ifndef VIPD_BASE_ANNOUNCEMENT_MARK_H
#define VIPD_BASE_ANNOUNCEMENT_MARK_H

/* The daemon's announcements have this SO_MARK, by which the packet fence tells them from those of other
 * programs. The fence of one version may see the daemon of another, so the value must not change. */
#define ANNOUNCEMENT_MARK 0x76610000

/* The daemon's referrals (daemon/vip/referrals.h) have this SO_MARK, which must not change either. */
#define REFERRAL_MARK 0x76610001

#endif
