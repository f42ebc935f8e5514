#ifndef VIPD_IO_PROGRAM_H
#define VIPD_IO_PROGRAM_H

#include "base/base.h"

/* Whether root may run the program at path: nobody but root (or this process's user) could have written it, and nobody else can make the path
 * lead to another program, neither by a directory nor by a symbolic link on its way. 0, or -errno with the reason. Asks the file system, which
 * may take its time. */
NODISCARD int program_trusted(const char *path, char *ret_why, size_t size);

#endif
