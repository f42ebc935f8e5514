/* A host asks to be let into a cluster, with an invitation (wire/invitation.h) and no key.
 *
 * Happy path: of the members that the invitation names the first that answers is asked; the address by which this host
 * reaches it is the one to listen at, unless the caller names another; what comes back is printed for the caller, who writes the node's
 * files. Failure modes: the port cannot be had here: said before anybody is asked. No member answers: said for each, with what to
 * look at. The cluster refuses: its own words. All is over within a time. */

#include <linux/in6.h>
#include <poll.h>
#include <sys/random.h>

#include "daemon/cluster/credential_file.h"
#include "daemon/daemon.h"
#include "io/peers/openssl.h"

#define PORT 7400
#define CONNECT_MS 3000
#define TRIES 5
#define ANSWER_MS 20000 /* the member has to ask the cluster */

struct guest
{
    char name[NAME_SIZE];
    struct endpoint listen; /* no address: by which the member is reached */
    struct invitation invitation;
    const char *data; /* the node's directory, or NULL */
    const struct credential *credential; /* that it will have as a node; NULL: it is made at the first start */
    uint64_t id; /* of the request: the same whoever is asked */
    char tried[512]; /* members that did not answer, and why */
    bool silent;     /* one of them did not answer at all */
    bool no_route;   /* this host has none to one of them */
    uint64_t unsure_ms; /* until when it is repeated, as it may have been done; 0: no answer has said so */
};

static int PRINTF(3, 4) refuse(enum control_code code, const char *hint, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    printf("error ");
    vprintf(format, args);
    va_end(args);
    printf(hint ? "\nhint %s\n" : "\n", hint);
    return (int)code;
}

/* ---------------------------------------------------------------- what the caller says */

static int read_invitation(struct invitation *ret)
{
    char text[4096];
    text[fread(text, 1, sizeof text - 1, stdin)] = '\0';
    int rv = invitation_find(text, ret);
    explicit_bzero(text, sizeof text);
    return rv;
}

/* "b", "b=10.1.0.2", "b=10.1.0.2:7400", "b=[2001:db8::2]:7400" */
static bool read_whom(const char *whom, struct guest *guest)
{
    const char *equals = strchr(whom, '=');
    size_t len = equals ? (size_t)(equals - whom) : strlen(whom);
    if (len >= sizeof guest->name) {
        return false;
    }
    memcpy(guest->name, whom, len);
    guest->listen.port = PORT;
    return !equals || addr_parse(equals + 1, &guest->listen.addr) == 0 || endpoint_parse(equals + 1, &guest->listen) == 0;
}

/* ---------------------------------------------------------------- one member */

static bool wait_for(int fd, short events, uint64_t until_ms)
{
    uint64_t now = daemon_now_ms();
    return now < until_ms && poll(&(struct pollfd){.fd = fd, .events = events}, 1, (int)(until_ms - now)) != 0;
}

/* A connection, or -errno. */
static int dial(const struct endpoint *to)
{
    struct sockaddr_storage address;
    socklen_t len = sockaddr_from(to, &address);
    AUTO_CLOSE int fd = socket_open(address.ss_family, SOCK_STREAM, 0);

    (void)!socket_set(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, IPV6_PREFER_SRC_PUBLIC); /* the node keeps its address: not one that changes every day (RFC 8981) */
    int err = fd >= 0 && connect(fd, (struct sockaddr *)&address, len) < 0 && errno != EINPROGRESS ? -errno : socket_await(fd, CONNECT_MS);
    return err ? err : fd_take(&fd);
}

/* What the session has to say. */
static int flush(int fd, struct tls_session *session, uint64_t until_ms)
{
    uint8_t bytes[4096];
    size_t len;
    while ((len = tls_session_take(session, bytes, sizeof bytes)) > 0) {
        for (size_t done = 0; done < len;) {
            ssize_t n = send(fd, bytes + done, len - done, MSG_NOSIGNAL);
            if (n > 0) {
                done += (size_t)n;
            } else if (errno != EINTR && (errno != EAGAIN || !wait_for(fd, POLLOUT, until_ms))) {
                return -errno;
            }
        }
    }
    return 0;
}

/* The answer's frame, in the decoder's memory. -EKEYREJECTED: the member does not know the invitation. */
static int exchange(int fd, struct tls_session *session, const void *question, size_t len, struct frame_decoder *decoder,
                    struct frame *ret)
{
    uint64_t until_ms = daemon_now_ms() + ANSWER_MS;
    static uint8_t bytes[TLS_RECORD_MAX], plain[TLS_RECORD_MAX];
    bool asked = false;
    for (;;) {
        size_t n = 1, taken;
        int rv = 0;
        while (!rv && n > 0) {
            rv = tls_session_read(session, plain, sizeof plain, &n);
            for (size_t at = 0; !rv && at < n; at += taken) {
                int got = frame_decoder_feed(decoder, plain + at, n - at, &taken, ret);
                if (got != FRAME_MORE) {
                    return got == FRAME_READY ? 0 : got;
                }
            }
        }
        if (!rv && !asked && tls_session_secured(session)) {
            uint8_t head[FRAME_HEADER];
            frame_header(CHANNEL_FORWARD, len, head);
            asked = true;
            rv = tls_session_write(session, head, sizeof head);
            rv = rv ? rv : tls_session_write(session, question, len);
        }
        int sent = flush(fd, session, until_ms);
        if (rv || sent) {
            return rv < 0 ? rv : sent ? sent : -ECONNRESET;
        }
        if (!wait_for(fd, POLLIN, until_ms)) {
            return -ETIMEDOUT;
        }
        ssize_t got = recv(fd, bytes, sizeof bytes, 0);
        if (got <= 0 && !(got < 0 && (errno == EINTR || errno == EAGAIN))) {
            return got == 0 ? -ECONNRESET : -errno;
        }
        rv = got > 0 ? tls_session_feed(session, bytes, (size_t)got) : 0;
        if (rv) {
            return rv;
        }
    }
}

static int show(const struct guest *guest, const struct control_reply *reply)
{
    const char *between = "";

    if (reply->code != CONTROL_DONE) {
        return refuse(reply->code, reply->hint, "%s", reply->error ? reply->error : "refused");
    }
    printf("cluster %s\nby %s\nat %jd\nlisten %s\nmembers ", value_get_string(reply->result, "cluster", "?"), value_get_string(reply->result, "node", "?"),
           value_get_int(reply->result, "at_ms", 0), ENDPOINT_TEXT(&guest->listen));
    FOR_ITEMS(item, value_get(reply->result, "members")) {
        printf("%s%s", between, value_as_string(item, "?"));
        between = ", ";
    }
    printf("\n");
    FOR_ITEMS(item, value_get(reply->result, "keys")) {
        printf("key %s\n", value_as_string(item, "?"));
    }
    return 0;
}

/* Who has the text of the invitation could answer as well, but not as the member with that print. -EACCES: it did. */
static int judge(const struct guest *guest, const uint8_t *print, struct tls_session *session, const struct control_reply *reply)
{
    struct hello hello;
    if (!guest->invitation.proves || reply->code != CONTROL_DONE) {
        return 0;
    }
    if (hello_read(value_get(reply->result, "hello"), &hello) || !tls_session_proves(session, false, &hello) ||
        memcmp(hello.credential + 1, print, INVITATION_PRINT_SIZE) != 0) {
        return -EACCES;
    }
    return guest->data ? credential_file_introduce(guest->data, hello.voters) : 0;
}

/* The exit status; or -errno, and another member may answer. -EAGAIN: it is to be asked again. */
static int ask(struct guest *guest, const uint8_t *print, int fd, struct tls_session *session)
{
    AUTO_ARENA(arena, CONTROL_REQUEST_ARENA_MAX);
    struct value *args = value_row(&arena, "node %s, address %s, by %ju?", guest->name, ENDPOINT_TEXT(&guest->listen), guest->invitation.by);
    CLEANUP(frame_decoder_close) struct frame_decoder decoder;
    struct control_reply reply;
    struct frame frame;
    AUTO_FREE void *request = NULL;
    size_t len = 0;

    frame_decoder_init(&decoder, CHANNEL_BIT(CHANNEL_FORWARD_REPLY));
    if (guest->invitation.by) {
        value_put_bytes(&arena, args, "proof", guest->invitation.proof, guest->invitation.proof_len);
    }
    if (guest->credential) {
        value_put_bytes(&arena, args, "credential", credential_public(guest->credential), CREDENTIAL_SIZE);
    }
    int rv = control_request_encode(&(struct control_request){.id = guest->id, .op = "join", .args = args, .timeout_ms = ANSWER_MS - 2000}, &request, &len);
    rv = rv ? rv : exchange(fd, session, (const uint8_t *)request + CONTROL_FRAME_SIZE, len - CONTROL_FRAME_SIZE, &decoder, &frame);
    if (rv || control_reply_decode_frame(&arena, frame.data, frame.len, &reply)) {
        return rv ? rv : -EPROTO;
    }
    guest->unsure_ms = reply.unknown && !guest->unsure_ms ? daemon_now_ms() + ANSWER_MS : guest->unsure_ms;
    rv = reply.retry && daemon_now_ms() < guest->unsure_ms ? -EAGAIN : judge(guest, print, session, &reply);
    return rv ? rv : show(guest, &reply);
}

/* ---------------------------------------------------------------- all of them */

/* Whether this host can listen where the node shall: 0 or -errno. */
static int try_port(const struct endpoint *at)
{
    AUTO_CLOSE int tcp = sockaddr_bound(at, SOCK_STREAM), udp = sockaddr_bound(at, SOCK_DGRAM);
    return tcp < 0 ? tcp : listen(tcp, 1) < 0 ? -errno : udp < 0 ? udp : sockaddr_is_local(&at->addr) ? 0 : -EADDRNOTAVAIL;
}

static int refuse_port(const struct endpoint *at, int error)
{
    if (error == -EADDRINUSE) {
        return refuse(CONTROL_CONFLICT, "if that is a vipd, this host is a node already; --address ADDRESS:PORT takes another port",
                      "%s is in use on this host, TCP or UDP", ENDPOINT_TEXT(at));
    }
    return refuse(CONTROL_USAGE, "ip address shows what it has; --address ADDRESS names one",
                  error == -EADDRNOTAVAIL ? "this host has no address %s" : "this host cannot listen at %s", ENDPOINT_TEXT(at));
}

static void note_failure(struct guest *guest, const struct endpoint *at, int error)
{
    size_t len = strlen(guest->tried);
    guest->silent |= error == -ETIMEDOUT || error == -EHOSTUNREACH;
    guest->no_route |= error == -ENETUNREACH;
    snprintf(guest->tried + len, sizeof guest->tried - len, "%s%s: %s", len ? "; " : "", ENDPOINT_TEXT(at),
             error == -ECONNREFUSED   ? "no vipd listens there"
             : error == -EKEYREJECTED ? "it does not know this invitation"
             : error == -EACCES       ? "it is not that member, and not to be trusted: another host has its address"
             : error == -ECONNRESET   ? "it ended the connection"
             : error == -EPROTO       ? "what listens there is no vipd of this version"
             : error == -ETIMEDOUT    ? "no answer"
                                      : strerror(-error));
}

/* The session is made first: a member gives a stranger a second for the handshake, and a slow host needs that for its keys. */
static int ask_member(struct guest *guest, struct tls *tls, unsigned number)
{
    const struct endpoint *member = &guest->invitation.members[number];
    struct endpoint own;
    struct tls_session *session = NULL;
    int rv = tls_session_init(&session, tls, true);
    AUTO_CLOSE int fd = rv ? rv : dial(member);

    if (fd >= 0 && !guest->listen.addr.family && !sockaddr_own(fd, &own)) {
        guest->listen.addr = own.addr;
    }
    if (fd < 0) {
        rv = fd;
    } else if ((rv = try_port(&guest->listen))) {
        rv = refuse_port(&guest->listen, rv);
    } else if (addr_is_unicast(&member->addr) && !addr_is_unicast(&guest->listen.addr)) { /* a loopback address, where the members have others */
        rv = refuse(CONTROL_USAGE, "--address ADDRESS names another one; without, it is found out", "the nodes of the cluster do not reach this host at %s",
                    ENDPOINT_TEXT(&guest->listen));
    } else {
        rv = ask(guest, guest->invitation.prints[number], fd, session);
    }
    tls_session_free(session);
    return rv;
}

static int ask_all(struct guest *guest, struct tls *tls)
{
    bool known = false;
    for (unsigned i = 0; i < guest->invitation.n; i++) {
        const struct endpoint *member = &guest->invitation.members[i];
        int rv = -ECONNRESET;
        for (int tries = 0; rv == -EAGAIN || (rv == -ECONNRESET && tries < TRIES); tries++) { /* it has a busy moment: the request's id makes it one */
            rv = ask_member(guest, tls, i);
        }
        if (rv >= 0) {
            return rv;
        }
        known = known || rv == -EKEYREJECTED;
        note_failure(guest, member, rv);
    }
    return refuse(CONTROL_FAILED,
                  known             ? "the cluster's key was changed since: on a member, vipctl invite prints a new one"
                  : guest->silent   ? "a firewall may be between: nodes need this port of each other, TCP and UDP"
                  : guest->no_route ? "this host has no route there, or no address of that kind, IPv4 or IPv6: ip address and ip route show what it has"
                                    : "on a member, vipctl status tells whether it runs, and vipctl invite prints a new invitation",
                  "no member of cluster %s lets this host in: %s", guest->invitation.cluster, guest->tried);
}

int guest_run(const char *whom, const char *data)
{
    struct guest guest = {0};
    int rv = read_invitation(&guest.invitation);
    if (rv) {
        return refuse(CONTROL_USAGE, "copy all of the line that vipctl init or vipctl invite printed",
                      rv == -EINVAL ? "this is no invitation: one begins with " INVITATION_PREFIX : "the invitation is incomplete, or was changed");
    }
    if (!read_whom(whom, &guest)) {
        return refuse(CONTROL_USAGE, "ADDRESS or ADDRESS:PORT, like 10.1.0.2 or [2001:db8::2]:7400", "this is no address for a node");
    }
    if (!config_is_name(guest.name)) {
        return refuse(CONTROL_USAGE, "--name NAME gives another one", "the name of a node has letters, digits, '.', '_' and '-', the first a letter or digit");
    }
    guest.id = daemon_random();
    const char *lacking = openssl_lacks();
    if (lacking) {
        return refuse(CONTROL_FAILED, "openssl list -providers, and this host's openssl.cnf (docs/operations.md)", "OpenSSL, as this host configures it, has no %s", lacking);
    }
    struct tls *tls = NULL;
    struct credential *credential = NULL;
    rv = data ? credential_file_make(data, &credential) : 0;
    if (rv) {
        return refuse(CONTROL_FAILED, "look at that directory; what is in it can be removed while this host is no node",
                      "this node's credential cannot be kept in %.500s: %s", data, rv == -EBADMSG ? "the one there is damaged" : strerror(-rv));
    }
    guest.data = data;
    guest.credential = credential;
    if (tls_init(&tls, guest.invitation.cluster)) {
        rv = refuse(CONTROL_FAILED, NULL, "out of memory");
    } else {
        tls_set_invitation(tls, &guest.invitation);
        rv = ask_all(&guest, tls);
    }
    tls_free(tls);
    credential_close(credential);
    explicit_bzero(&guest, sizeof guest);
    return fflush(stdout) ? CONTROL_FAILED : rv;
}
