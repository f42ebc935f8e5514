#ifndef VIPD_IO_OPENSSL_H
#define VIPD_IO_OPENSSL_H

/* Tests whether this host's OpenSSL has the algorithms that vipd needs. A FIPS configuration, for example,
 * may disable some. Returns the name of the first missing algorithm, or NULL. Call it before any other
 * function of io/peers. */
const char *openssl_find_missing_algorithm(void);

#endif
