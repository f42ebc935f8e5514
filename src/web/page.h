#ifndef VIPD_WEB_PAGE_H
#define VIPD_WEB_PAGE_H

/* The web page as one HTML document. The build (page.cmake) inlines the style sheet and the scripts of page/
 * into it. */

#include <stddef.h>

extern const char *const page_html;
extern const size_t page_html_len;

/* Returns the page's Content-Security-Policy, as a static string. The policy permits only the inlined style
 * sheet and script, and connections to this server. */
const char *page_get_security_policy(void);

/* Returns the page's ETag, as a static string. The ETag changes whenever the content of the page changes. */
const char *page_get_etag(void);

#endif
