#ifndef VIPD_TABLE_ENUM_COUNT_H
#define VIPD_TABLE_ENUM_COUNT_H

/* This header checks at compile time the constants that count the values of an enum. */

/*
 * Fails to compile unless the values of `enum tag` range from `first` to `last`.
 *
 * A count cannot be the last value of its enum, because every switch would then need a case for it. C has no
 * expression for the number of values either, so this macro expands to a switch with one case range, and
 * relies on -Wswitch. The compiler warns if an enum value lies outside that range, or if `first` or `last`
 * is not a value of the enum.
 */
#define ASSERT_ENUM_RANGE(tag, first, last)                                                                  \
    static inline void assert_range_of_##tag(enum tag value)                                                 \
    {                                                                                                        \
        switch (value) {                                                                                     \
        case (first)...(last):                                                                               \
            break;                                                                                           \
        }                                                                                                    \
    }                                                                                                        \
    static_assert((first) < (last), "the range is not empty")

/* Fails to compile unless the values of `enum tag` range from 0 to count - 1. */
#define ASSERT_ENUM_COUNT(tag, count) ASSERT_ENUM_RANGE(tag, 0, (count)-1)

#endif
