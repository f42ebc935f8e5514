#ifndef VIPD_BASE_URL_H
#define VIPD_BASE_URL_H

/* Validates URLs in configuration. It does not use libcurl, which vipd does not link. */

/* Validates the host and port of "SCHEME://[USER@]HOST[:PORT][/...]". The host is a name, an IPv4 address, or
 * an IPv6 address in brackets. Returns NULL if both are valid, or else a static string that completes a
 * sentence about the URL, such as "has no host". */
const char *url_validate_authority(const char *url);

#endif
