#ifndef VIPD_TABLE_KERNEL_ERROR_H
#define VIPD_TABLE_KERNEL_ERROR_H

/* This module keeps the error messages with which a node's kernel rejected an address, route or rule of a
 * VIP. Each node reports its newest errors, so that every node can show them. They are only shown: no
 * decision about a VIP's owner depends on them. */

#include "base/addr.h"
#include "table/format.h"

#define KERNEL_ERRORS_MAX 16 /* the number of errors that are kept for each node */
#define KERNEL_ERROR_TEXT_SIZE 160

struct kernel_error
{
    struct addr vip;
    bool is_about_address; /* If this is false, the kernel rejected a route or a rule of the VIP. */
    /* a message such as "the route to 192.0.2.0/24: Invalid prefsrc address" */
    char text[KERNEL_ERROR_TEXT_SIZE];
};

/* A VIP has at most one error about its address, and one about its routes and rules. The oldest error is
 * first. */
struct kernel_errors
{
    uint8_t n;
    struct kernel_error items[KERNEL_ERRORS_MAX];
};

/* Replaces unprintable bytes by '?', so that a kernel message is safe for a terminal. The message may
 * quote the name of an interface, which can contain nearly any byte. */
void kernel_error_replace_unprintable(char *text);

/* Returns the text of a VIP's error, or NULL if there is none. */
const char *kernel_errors_find(const struct kernel_errors *errors, const struct addr *vip,
                               bool is_about_address);

/*
 * Stores an error as the newest one in the list. Returns whether the list has changed.
 *
 * If the list is full, a new error about a route or rule displaces the oldest error, but a new error about
 * an address is not stored. An address error recurs with every attempt to add the address, so storing it
 * would keep changing the list. The replicated table has its errno anyway.
 */
bool kernel_errors_put(struct kernel_errors *errors, const struct addr *vip, bool is_about_address,
                       const char *text);

/* Removes a VIP's error. Returns whether there was one. */
bool kernel_errors_remove(struct kernel_errors *errors, const struct addr *vip, bool is_about_address);

/* Returns whether two lists have the same errors in the same order. */
bool kernel_errors_equal(const struct kernel_errors *a, const struct kernel_errors *b);

#endif
