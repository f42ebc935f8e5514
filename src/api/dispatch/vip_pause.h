#ifndef VIPD_API_DISPATCH_VIP_PAUSE_H
#define VIPD_API_DISPATCH_VIP_PAUSE_H

/* Translates the requests that pause and resume VIPs. See docs/design/pause.md. */

#include "api/request/call.h"

/* Translates "vip.pause" or "vip.resume" into `command`. Returns false after rejecting the request. */
bool api_pause_or_resume_vips(const struct api_call *call, struct command *command);

#endif
