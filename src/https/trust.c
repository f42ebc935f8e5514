/* Loads the certificate authorities of HTTPS checks, and verifies the names in servers' certificates. */

#include "https/trust.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORES_MAX 512 /* This is more than the checks and services of a cluster can use at one time. */

struct store
{
    char *path; /* as in https_request.ca_path; NULL in an unused entry */
    SSL_CTX *context;
    struct stat file;
    struct stat directory; /* The system's authorities are in a file and in a directory. */
};

const char *trust_describe_error(void)
{
    int err = errno;
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    if (reason != NULL) {
        return reason;
    }
    return err != 0 ? strerror(err) : "the server closed the connection";
}

static SSL_CTX *create_context(struct check_result *ret_error)
{
    static const unsigned char PROTOCOLS[] = "\x08http/1.1";
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    if (context == NULL || SSL_CTX_set_alpn_protos(context, PROTOCOLS, sizeof PROTOCOLS - 1) != 0) {
        *ret_error = check_make_result(CHECK_NOT_RUN, "cannot set up TLS: %s", trust_describe_error());
        SSL_CTX_free(context);
        return NULL;
    }
    /* Many servers end a response without a close_notify alert. */
    SSL_CTX_set_options(context, SSL_OP_ALL | SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
    /* A server that sends only handshake messages must not keep SSL_read() from returning. */
    SSL_CTX_clear_mode(context, SSL_MODE_AUTO_RETRY);
    return context;
}

static SSL_CTX *load_context(const char *path, struct check_result *ret_error)
{
    SSL_CTX *context = create_context(ret_error);
    int is_loaded = 0;

    if (context == NULL) {
        return NULL;
    }
    if (path[0] == '\0') {
        is_loaded = SSL_CTX_set_default_verify_paths(context);
    } else {
        is_loaded = SSL_CTX_load_verify_file(context, path);
    }
    if (!is_loaded) {
        *ret_error = check_make_result(CHECK_FAILED, "cannot load the certificates %s: %s", path,
                                       trust_describe_error());
        SSL_CTX_free(context);
        return NULL;
    }
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    /* The file may contain an intermediate authority, or the server's own certificate. */
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    return context;
}

/* Returns the entry for `path`. A new one replaces the oldest. Returns NULL if memory runs out. */
static struct store *find_or_add_store(const char *path)
{
    static struct store stores[STORES_MAX];
    static size_t n_added;

    FOR_FIRST(store, stores, MIN(n_added, STORES_MAX)) {
        if (store->path != NULL && streq(store->path, path)) {
            return store;
        }
    }
    struct store *store = &stores[n_added % STORES_MAX];
    n_added++;
    free(store->path);
    SSL_CTX_free(store->context);
    *store = (struct store){.path = strdup(path)};
    return store->path != NULL ? store : NULL;
}

static bool is_unchanged(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static SSL_CTX *get_verifying_context(const char *path, struct check_result *ret_error)
{
    struct stat file = {0};
    struct stat directory = {0};

    if (path[0] == '\0') {
        /* A system may lack either of the two. */
        (void)stat(X509_get_default_cert_file(), &file);
        (void)stat(X509_get_default_cert_dir(), &directory);
    } else if (stat(path, &file) < 0 || access(path, R_OK) < 0) {
        *ret_error = check_make_result(CHECK_FAILED, "cannot read %s: %s", path, strerror(errno));
        return NULL;
    } else if (!S_ISREG(file.st_mode)) {
        *ret_error = check_make_result(CHECK_FAILED, "%s is not a regular file", path);
        return NULL;
    }
    struct store *store = find_or_add_store(path);
    if (store == NULL) {
        *ret_error = check_make_result(CHECK_NOT_RUN, "out of memory");
        return NULL;
    }
    if (store->context == NULL || !is_unchanged(&store->file, &file) ||
        !is_unchanged(&store->directory, &directory)) {
        SSL_CTX_free(store->context); /* Open connections have their own references. */
        store->context = load_context(path, ret_error);
        store->file = file;
        store->directory = directory;
    }
    return store->context;
}

SSL_CTX *trust_get_context(const struct https_request *request, struct check_result *ret_error)
{
    static SSL_CTX *insecure_context;

    ERR_clear_error();
    if (!request->is_insecure) {
        return get_verifying_context(request->ca_path, ret_error);
    }
    if (insecure_context == NULL) {
        insecure_context = create_context(ret_error);
    }
    return insecure_context;
}

static bool has_alternative_host(const X509 *certificate)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    bool has_host = false;

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        int type = sk_GENERAL_NAME_value(names, i)->type;
        has_host |= type == GEN_DNS || type == GEN_IPADD;
    }
    GENERAL_NAMES_free(names);
    return has_host;
}

bool trust_matches_name(X509 *certificate, const char *name)
{
    const int not_an_address = -2;
    int address_match = X509_check_ip_asc(certificate, name, 0);

    if (address_match == not_an_address) {
        return X509_check_host(certificate, name, 0, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL) == 1;
    }
    if (has_alternative_host(certificate)) {
        return address_match == 1;
    }
    /* As for curl, the address may be the common name of a certificate without alternative names. */
    return X509_check_host(certificate, name, 0, X509_CHECK_FLAG_NO_WILDCARDS, NULL) == 1;
}
