#ifndef VIPD_TABLE_VALID_H
#define VIPD_TABLE_VALID_H

#include "table/table.h"

/* Whether everything that people and nodes say in the table is what a command could have brought there: names, interfaces, hooks,
 * checks, timing, settings. For a table that came as a whole, from a peer or from the disk. *ret_why is a sentence, "" when all is valid. */
bool table_valid(const struct table *table, char ret_why[192]);

#endif
