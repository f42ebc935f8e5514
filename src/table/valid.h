#ifndef VIPD_TABLE_VALID_H
#define VIPD_TABLE_VALID_H

/* This module validates a table that was decoded from a snapshot, either from a peer or from the disk. */

#include "table/table.h"

#define TABLE_ERROR_SIZE 192

/*
 * Returns whether the table's names, interfaces, user hooks, health checks, timing and settings pass the
 * validation that applies to commands. Writes an error message to `ret_why`, or an empty string if the table
 * is valid.
 */
bool table_validate(const struct table *table, char ret_why[TABLE_ERROR_SIZE]);

#endif
