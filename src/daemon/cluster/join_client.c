#include "daemon/cluster/join_client.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "daemon/cluster/credential_file.h"
#include "daemon/context.h"
#include "io/net/sockaddr.h"
#include "io/peers/openssl.h"
#include "io/peers/tls.h"
#include "wire/control.h"
#include "wire/frame.h"
#include "wire/invitation.h"

#include <linux/in6.h> /* This header must follow those of libc. */

#define DEFAULT_PORT 7400
#define CONNECT_TIMEOUT_MS 3000
#define ATTEMPTS_MAX 5         /* attempts with each member that closes the connection */
#define REPLY_TIMEOUT_MS 20000 /* This is long because the member must wait for the leader. */
#define REPLY_MARGIN_MS 2000   /* The member times out this much earlier, so its error arrives in time. */
#define INPUT_SIZE 4096
#define FAILURES_SIZE 512

struct join_client
{
    char name[NAME_SIZE];
    /*
     * This is the new node's endpoint. Unless the user gave an address, the first connection's source address
     * is used.
     */
    struct endpoint listen;
    struct invitation invitation;
    const char *data_dir;                /* may be NULL */
    const struct credential *credential; /* NULL without `data_dir` */
    uint64_t request_id;                 /* the same in all attempts, so that the node is added only once */
    /* deadline for retries; set when a reply leaves it unknown whether the node was added */
    uint64_t retry_until_ms;

    /* These fields record why the attempts with members have failed, for the final error message. */
    char failures[FAILURES_SIZE];
    bool has_unknown_invitation;
    bool has_timeout;
    bool has_no_route;
};

/* Prints an error and an optional hint. Returns the exit code of `cause`. */
static int PRINTF(3, 4) print_error(enum error_cause cause, const char *hint, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    printf("error ");
    vprintf(format, args);
    va_end(args);
    printf("\n");
    printf("cause %s\n", error_cause_get_word(cause));
    if (hint) {
        printf("hint %s\n", hint);
    }
    return error_cause_get_exit_code(cause);
}

/* ------------------------------------------------- Parsing the invitation and the node's name and address */

static int read_invitation(struct invitation *ret)
{
    char input[INPUT_SIZE];
    size_t len = fread(input, 1, sizeof input - 1, stdin);

    input[len] = '\0';
    int err = invitation_find_in_text(input, ret);
    explicit_bzero(input, sizeof input);
    return err;
}

/* Parses "b", "b=10.1.0.2", "b=10.1.0.2:7400" or "b=[2001:db8::2]:7400". Returns whether the argument is
 * valid. */
static bool parse_node_argument(const char *node, struct join_client *client)
{
    size_t name_len = strcspn(node, "=");

    if (name_len >= sizeof client->name) {
        return false;
    }
    memcpy(client->name, node, name_len);
    client->listen.port = DEFAULT_PORT;
    if (node[name_len] == '\0') {
        return true;
    }
    const char *address = node + name_len + 1;
    if (addr_parse(address, &client->listen.addr) == 0) {
        return true;
    }
    return endpoint_parse(address, &client->listen) == 0;
}

/* ---------------------------------------------------------------- The connection to one member */

/* Waits until one of `events` occurs on `fd`. Returns false if the deadline passes first. */
static bool wait_for_socket(int fd, short events, uint64_t deadline_ms)
{
    struct pollfd entry = {.fd = fd, .events = events};
    uint64_t now_ms = daemon_now_ms();

    if (now_ms >= deadline_ms) {
        return false;
    }
    return poll(&entry, 1, (int)(deadline_ms - now_ms)) != 0;
}

/* Returns a connected socket, or a negative errno. */
static int connect_to_member(const struct endpoint *member)
{
    struct sockaddr_storage address;
    socklen_t len = sockaddr_from_endpoint(member, &address);

    AUTO_CLOSE int fd = socket_open(address.ss_family, SOCK_STREAM, 0);
    if (fd < 0) {
        return fd;
    }
    /*
     * The connection's source address becomes the node's address, so it must not be a temporary IPv6 address
     * (RFC 8981). An IPv4 socket rejects this option, which does no harm.
     */
    (void)!socket_set(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, IPV6_PREFER_SRC_PUBLIC);
    if (connect(fd, (struct sockaddr *)&address, len) < 0 && errno != EINPROGRESS) {
        return -errno;
    }
    int err = socket_await(fd, CONNECT_TIMEOUT_MS);
    if (err != 0) {
        return err;
    }
    return fd_take_ownership(&fd);
}

static int send_all_bytes(int fd, const uint8_t *bytes, size_t len, uint64_t deadline_ms)
{
    for (size_t n_sent = 0; n_sent < len;) {
        ssize_t n = send(fd, bytes + n_sent, len - n_sent, MSG_NOSIGNAL);
        if (n > 0) {
            n_sent += (size_t)n;
            continue;
        }
        if (errno == EINTR) {
            continue;
        }
        if (errno != EAGAIN || !wait_for_socket(fd, POLLOUT, deadline_ms)) {
            return -errno;
        }
    }
    return 0;
}

/* Sends everything that the TLS session has queued. */
static int flush_tls_output(int fd, struct tls_session *session, uint64_t deadline_ms)
{
    uint8_t bytes[INPUT_SIZE];

    for (;;) {
        size_t len = tls_session_take(session, bytes, sizeof bytes);
        if (len == 0) {
            return 0;
        }
        int err = send_all_bytes(fd, bytes, len, deadline_ms);
        if (err != 0) {
            return err;
        }
    }
}

/* Waits for bytes from the socket, and gives them to the TLS session. */
static int receive_tls_input(int fd, struct tls_session *session, uint64_t deadline_ms)
{
    static uint8_t bytes[TLS_RECORD_MAX];

    if (!wait_for_socket(fd, POLLIN, deadline_ms)) {
        return -ETIMEDOUT;
    }
    ssize_t len = recv(fd, bytes, sizeof bytes, 0);
    if (len == 0) {
        return -ECONNRESET;
    }
    if (len < 0) {
        return errno == EINTR || errno == EAGAIN ? 0 : -errno;
    }
    return tls_session_feed(session, bytes, (size_t)len);
}

/*
 * Passes the decrypted bytes of the TLS session to the frame decoder. Sets `*ret_is_complete` when `ret` has
 * a whole frame. Returns 0 or a negative errno.
 */
static int decode_frame_from_tls(struct tls_session *session, struct frame_decoder *decoder,
                                 struct frame *ret, bool *ret_is_complete)
{
    static uint8_t plaintext[TLS_RECORD_MAX];
    size_t len;

    do {
        int err = tls_session_read(session, plaintext, sizeof plaintext, &len);
        if (err != 0) {
            return err < 0 ? err : -ECONNRESET;
        }
        size_t n_used;
        for (size_t offset = 0; offset < len; offset += n_used) {
            int result = frame_decoder_feed(decoder, plaintext + offset, len - offset, &n_used, ret);
            if (result == FRAME_READY) {
                *ret_is_complete = true;
                return 0;
            }
            if (result != FRAME_MORE) {
                return result;
            }
        }
    } while (len > 0);
    return 0;
}

static int write_request_frame(struct tls_session *session, const void *request, size_t len)
{
    uint8_t header[FRAME_HEADER];

    frame_header(CHANNEL_FORWARD, len, header);
    int err = tls_session_write(session, header, sizeof header);
    if (err != 0) {
        return err;
    }
    return tls_session_write(session, request, len);
}

/* Completes the TLS handshake, sends the request, and receives the reply into the decoder's memory.
 * Returns 0, -EKEYREJECTED if the member does not know the invitation, or another negative errno. */
static int send_request_and_receive_reply(int fd, struct tls_session *session, const void *request,
                                          size_t len, struct frame_decoder *decoder, struct frame *ret)
{
    uint64_t deadline_ms = daemon_now_ms() + REPLY_TIMEOUT_MS;
    bool has_sent_request = false;
    bool is_complete = false;

    for (;;) {
        int err = decode_frame_from_tls(session, decoder, ret, &is_complete);
        if (is_complete) {
            return 0;
        }
        if (err == 0 && !has_sent_request && tls_session_secured(session)) {
            has_sent_request = true;
            err = write_request_frame(session, request, len);
        }
        int flush_err =
            flush_tls_output(fd, session, deadline_ms); /* After an error this sends the TLS alert. */
        if (err != 0) {
            return err < 0 ? err : -ECONNRESET;
        }
        if (flush_err != 0) {
            return flush_err;
        }
        err = receive_tls_input(fd, session, deadline_ms);
        if (err != 0) {
            return err;
        }
    }
}

/* ------------------------------------------------------ Sending the join request, and verifying the reply */

/* Prints the member's reply. Returns the exit status. */
static int print_reply(const struct join_client *client, const struct control_reply *reply)
{
    const char *separator = "";

    if (reply->code != CONTROL_DONE) {
        return print_error(error_cause_parse(reply->cause, (int)reply->code), reply->hint, "%s",
                           reply->error ? reply->error : "refused");
    }
    printf("cluster %s\n", value_get_string(reply->result, "cluster", "?"));
    printf("by %s\n", value_get_string(reply->result, "node", "?"));
    printf("at %jd\n", value_get_int(reply->result, "at_ms", 0));
    printf("listen %s\n", ENDPOINT_TEXT(&client->listen));
    printf("members ");
    FOR_ITEMS(item, value_get(reply->result, "members")) {
        printf("%s%s", separator, value_as_string(item, "?"));
        separator = ", ";
    }
    printf("\n");
    FOR_ITEMS(item, value_get(reply->result, "keys")) {
        printf("key %s\n", value_as_string(item, "?"));
    }
    return 0;
}

/*
 * Verifies that a successful reply really comes from the member, and stores the voters' public keys from it.
 * Anybody who has the invitation could reply, so the sender must prove that it owns the public key whose
 * fingerprint is in the invitation. Returns 0, -EACCES without that proof, or another negative errno.
 */
static int authenticate_reply(const struct join_client *client, const uint8_t *fingerprint,
                              struct tls_session *session, const struct control_reply *reply)
{
    struct hello hello;

    if (reply->code != CONTROL_DONE) {
        return 0;
    }
    if (hello_read(value_get(reply->result, "hello"), &hello) != 0) {
        return -EACCES;
    }
    if (!tls_session_proves(session, false, &hello)) {
        return -EACCES;
    }
    if (memcmp(hello.credential + 1, fingerprint, INVITATION_FINGERPRINT_SIZE) != 0) {
        return -EACCES;
    }
    if (!client->data_dir) {
        return 0;
    }
    return credential_file_write_voters(client->data_dir, hello.voters);
}

/* Encodes the request "join" into a frame that the caller frees. */
static int encode_join_request(const struct join_client *client, struct value_arena *arena, void **ret_frame,
                               size_t *ret_len)
{
    const struct invitation *invitation = &client->invitation;
    struct value *args = value_row(arena, "node %s, address %s, by %ju?", client->name,
                                   ENDPOINT_TEXT(&client->listen), invitation->by);

    if (invitation->by != 0) {
        value_put_bytes(arena, args, "proof", invitation->proof, invitation->proof_len);
    }
    if (client->credential) {
        value_put_bytes(arena, args, "credential", credential_get_public_key(client->credential),
                        CREDENTIAL_SIZE);
    }
    const struct control_request request = {.id = client->request_id,
                                            .op = "join",
                                            .args = args,
                                            .timeout_ms = REPLY_TIMEOUT_MS - REPLY_MARGIN_MS};
    return control_request_encode(&request, ret_frame, ret_len);
}

/* Sends the request on a connected socket, and prints the reply. Returns the exit status, -EAGAIN if the
 * request must be repeated, or another negative errno after which another member may be asked. */
static int request_join(struct join_client *client, const uint8_t *fingerprint, int fd,
                        struct tls_session *session)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    CLEANUP(frame_decoder_close) struct frame_decoder decoder;
    AUTO_FREE void *request = NULL;
    struct control_reply reply;
    struct frame frame;
    size_t len = 0;

    frame_decoder_init(&decoder, CHANNEL_BIT(CHANNEL_FORWARD_REPLY));
    int err = encode_join_request(client, &arena, &request, &len);
    if (err != 0) {
        return err;
    }
    err = send_request_and_receive_reply(fd, session, (const uint8_t *)request + CONTROL_FRAME_SIZE,
                                         len - CONTROL_FRAME_SIZE, &decoder, &frame);
    if (err != 0) {
        return err;
    }
    if (control_reply_decode_frame(&arena, frame.data, frame.len, &reply) != 0) {
        return -EPROTO;
    }
    if (reply.unknown && client->retry_until_ms == 0) {
        client->retry_until_ms = daemon_now_ms() + REPLY_TIMEOUT_MS;
    }
    if (reply.retry && daemon_now_ms() < client->retry_until_ms) {
        return -EAGAIN;
    }
    err = authenticate_reply(client, fingerprint, session, &reply);
    if (err != 0) {
        return err;
    }
    return print_reply(client, &reply);
}

/* ----------------------------------------------- Validating the address at which the new node will listen */

/* Returns 0 if this host can listen at the endpoint with TCP and UDP, or a negative errno. */
static int check_can_listen_at(const struct endpoint *at)
{
    AUTO_CLOSE int tcp = sockaddr_bound(at, SOCK_STREAM);
    if (tcp < 0) {
        return tcp;
    }
    if (listen(tcp, 1) < 0) {
        return -errno;
    }
    AUTO_CLOSE int udp = sockaddr_bound(at, SOCK_DGRAM);
    if (udp < 0) {
        return udp;
    }
    return sockaddr_is_local(&at->addr) ? 0 : -EADDRNOTAVAIL;
}

/*
 * Checks that the new node can listen at `at`. Returns 0 if it can. Otherwise prints the reason and returns
 * the exit status.
 */
static int validate_listen_address(const struct endpoint *at, const struct endpoint *member)
{
    static const char ADDRESS_HINT[] =
        "run 'ip address' to list this host's addresses, and choose one with --address ADDRESS";
    int err = check_can_listen_at(at);

    if (err == -EADDRINUSE) {
        return print_error(ERROR_ADDRESS_IN_USE,
                           "if vipd uses the port, this host is already a node; otherwise choose another "
                           "port with --address ADDRESS:PORT",
                           "%s is already in use on this host (TCP or UDP)", ENDPOINT_TEXT(at));
    }
    if (err == -EADDRNOTAVAIL) {
        return print_error(ERROR_INVALID_ARGUMENT, ADDRESS_HINT, "this host has no address %s",
                           ENDPOINT_TEXT(at));
    }
    if (err != 0) {
        return print_error(ERROR_INVALID_ARGUMENT, ADDRESS_HINT, "this host cannot listen on %s",
                           ENDPOINT_TEXT(at));
    }
    /* A loopback address works only in a cluster whose members all have one. */
    if (addr_is_unicast(&member->addr) && !addr_is_unicast(&at->addr)) {
        return print_error(
            ERROR_INVALID_ARGUMENT,
            "choose another address with --address ADDRESS, or omit the option to detect the address",
            "the nodes of the cluster cannot reach this host at %s", ENDPOINT_TEXT(at));
    }
    return 0;
}

/* ----------------------------------------------------------- Trying each member that the invitation lists */

/*
 * Connects to the invitation's member number `index`, validates this node's address, and sends the join
 * request. The return values are those of request_join().
 */
static int connect_and_request_join(struct join_client *client, struct tls_session *session, unsigned index)
{
    const struct endpoint *member = &client->invitation.members[index];
    struct endpoint source;

    AUTO_CLOSE int fd = connect_to_member(member);
    if (fd < 0) {
        return fd;
    }
    if (client->listen.addr.family == 0 && sockaddr_own(fd, &source) == 0) {
        client->listen.addr = source.addr;
    }
    int status = validate_listen_address(&client->listen, member);
    if (status != 0) {
        return status;
    }
    return request_join(client, client->invitation.prints[index], fd, session);
}

/* Makes one attempt to join through one member. The return values are those of request_join(). */
static int try_joining_through_member(struct join_client *client, struct tls *tls, unsigned index)
{
    struct tls_session *session = NULL;

    /*
     * The TLS session is set up before connecting. A member allows only one second for the handshake, and a
     * slow host needs that long just to prepare its keys.
     */
    int result = tls_session_init(&session, tls, true);
    if (result == 0) {
        result = connect_and_request_join(client, session, index);
    }
    tls_session_free(session);
    return result;
}

static const char *describe_join_error(int err)
{
    switch (-err) {
    case ECONNREFUSED:
        return "connection refused (vipd is not listening there)";
    case EKEYREJECTED:
        return "the member does not accept this join token";
    case EACCES:
        return "the host at this address is not the expected member, and must not be trusted";
    case ECONNRESET:
        return "the member closed the connection";
    case EPROTO:
        return "the program on this port is not a compatible version of vipd";
    case ETIMEDOUT:
        return "no answer";
    default:
        return strerror(-err);
    }
}

static void record_failed_member(struct join_client *client, const struct endpoint *member, int err)
{
    size_t len = strlen(client->failures);

    client->has_unknown_invitation |= err == -EKEYREJECTED;
    client->has_timeout |= err == -ETIMEDOUT || err == -EHOSTUNREACH;
    client->has_no_route |= err == -ENETUNREACH;
    snprintf(client->failures + len, sizeof client->failures - len, "%s%s: %s", len > 0 ? "; " : "",
             ENDPOINT_TEXT(member), describe_join_error(err));
}

static const char *choose_failure_hint(const struct join_client *client)
{
    if (client->has_unknown_invitation) {
        return "the cluster key has changed since the token was created; run vipctl invite on a member to "
               "get a new token";
    }
    if (client->has_timeout) {
        return "check the firewalls: the nodes must reach each other on this port, by TCP and UDP";
    }
    if (client->has_no_route) {
        return "this host has no route to the member, or no address of the same family (IPv4 or IPv6); check "
               "'ip address' and 'ip route'";
    }
    return "on a member, run vipctl status to check that vipd is running, and vipctl invite to get a new "
           "join token";
}

/*
 * Tries to join through each member that the invitation lists, until one gives a final result. Returns the
 * exit status.
 */
static int try_joining_through_each_member(struct join_client *client, struct tls *tls)
{
    for (unsigned i = 0; i < client->invitation.n; i++) {
        int n_attempts = 0;
        int result;

        /*
         * A busy member closes connections. Repeating the request is safe, because every attempt has the
         * same request id.
         */
        do {
            result = try_joining_through_member(client, tls, i);
            n_attempts++;
        } while (result == -EAGAIN || (result == -ECONNRESET && n_attempts < ATTEMPTS_MAX));
        if (result >= 0) {
            return result;
        }
        record_failed_member(client, &client->invitation.members[i], result);
    }
    enum error_cause cause = client->has_unknown_invitation ? ERROR_INVALID_TOKEN : ERROR_NODE_UNREACHABLE;
    return print_error(cause, choose_failure_hint(client),
                       "cannot join cluster %s through any of its members: %s", client->invitation.cluster,
                       client->failures);
}

/*
 * Reads the invitation from standard input, and parses the node's name and address. Returns 0 if all are
 * valid. Otherwise prints what is wrong and returns the exit status.
 */
static int read_invitation_and_node_argument(const char *node, struct join_client *client)
{
    int err = read_invitation(&client->invitation);

    if (err != 0) {
        const char *error = err == -EINVAL
                                ? "this is not a join token: a token begins with " INVITATION_PREFIX
                                : "the join token is incomplete or was altered";
        return print_error(ERROR_MALFORMED_TOKEN,
                           "copy the whole command that vipctl init or vipctl invite printed", "%s", error);
    }
    if (!parse_node_argument(node, client)) {
        return print_error(ERROR_INVALID_ARGUMENT,
                           "use ADDRESS or ADDRESS:PORT, such as 10.1.0.2 or [2001:db8::2]:7400",
                           "this is not a valid address for a node");
    }
    if (!config_is_name(client->name)) {
        return print_error(ERROR_INVALID_ARGUMENT, "choose another name with --name NAME",
                           "a node name may contain only letters, digits, '.', '_' and '-', and must begin "
                           "with a letter or digit");
    }
    return 0;
}

/*
 * Loads or creates this host's key pair, sets up TLS, and sends the join request to the members. Returns the
 * exit status.
 */
static int join_cluster(struct join_client *client)
{
    const char *missing_algorithm = openssl_find_missing_algorithm();
    struct credential *credential = NULL;
    struct tls *tls = NULL;
    int status;

    if (missing_algorithm) {
        return print_error(
            ERROR_FAILED,
            "check 'openssl list -providers' and this host's openssl.cnf (docs/start/platforms.md)",
            "this host's OpenSSL configuration does not provide %s", missing_algorithm);
    }
    if (client->data_dir) {
        int err = credential_file_open(client->data_dir, &credential);
        if (err != 0) {
            return print_error(
                ERROR_FILE_ERROR,
                "check that directory; you can safely empty it as long as this host is not a node",
                "cannot store this node's credential in %.500s: %s", client->data_dir,
                err == -EBADMSG ? "the existing credential is damaged" : strerror(-err));
        }
    }
    client->credential = credential;
    if (tls_init(&tls, client->invitation.cluster) != 0) {
        status = print_error(ERROR_OUT_OF_MEMORY, NULL, "out of memory");
    } else {
        tls_set_invitation(tls, &client->invitation);
        status = try_joining_through_each_member(client, tls);
    }
    tls_free(tls);
    credential_close(credential);
    return status;
}

int join_client_run(const char *node, const char *data_dir)
{
    struct join_client client = {.data_dir = data_dir, .request_id = daemon_random()};

    int status = read_invitation_and_node_argument(node, &client);
    if (status == 0) {
        status = join_cluster(&client);
    }
    explicit_bzero(&client, sizeof client);
    if (fflush(stdout) != 0) {
        return CONTROL_FAILED;
    }
    return status;
}
