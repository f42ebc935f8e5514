/* A test program that cannot run on this host prints the reason, and returns this status. ctest reports it as
 * skipped. */
#ifndef TESTS_UNIT_SKIP_H
#define TESTS_UNIT_SKIP_H

#define EXIT_SKIPPED 77

#endif
