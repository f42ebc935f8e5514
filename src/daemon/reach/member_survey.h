#ifndef VIPD_DAEMON_REACH_MEMBER_SURVEY_H
#define VIPD_DAEMON_REACH_MEMBER_SURVEY_H

/* Finds out on the link what the other members do while this node has no quorum. Only advice and
 * notifications depend on that (docs/design/notifications.md#the-survey-of-the-members). */

#include "daemon/reach/probe_engine.h"
#include "daemon/vip/conflict.h"

/* What the survey finds out about each member. */
enum member_question
{
    MEMBER_HOST_RUNS, /* A host replies even if its daemon is stopped, or a firewall drops vipd's packets. */
    /* Another member answers for the VIPs that this one owns. The two kinds do not stand for each other,
     * because stateless VIPs are served without a quorum too. */
    MEMBER_EXCLUSIVE_VIPS_ANSWER,
    MEMBER_STATELESS_VIPS_ANSWER,
};

struct member_survey;

struct member_survey *member_survey_new(const struct context *context, struct probe_engine *engine,
                                        struct conflict_detector *conflict);
void member_survey_free(struct member_survey *survey);

/* Ends the requests for VIPs. */
void member_survey_close(struct member_survey *survey);

/* Begins or ends the requests for VIPs. Those for the hosts begin by themselves. */
void member_survey_want_vips(struct member_survey *survey, bool is_wanted);

/* Sends the requests that are due. `table` has the members, and may be the stored table. */
void member_survey_poll(struct member_survey *survey, const struct table *table);

/* Records an ARP or ND message if a member claims an address in it that the survey asks for. */
void member_survey_handle_message(struct member_survey *survey, const struct table *table,
                                  const struct arp_nd *message);

/* Returns the members, by slot, for which there is recent evidence that the answer is yes. */
uint64_t member_survey_find_members(const struct member_survey *survey, enum member_question question);

#endif
