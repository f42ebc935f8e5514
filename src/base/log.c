/* Happy path: log_write() looks the message up in the catalogue, formats its fields, and hands one line to standard
 * error, or one entry to the journal when systemd connected standard error to it.
 *
 * Failure modes: a storm of one message is cut by the throttle and reported as a count; fields that do not fit are cut
 * and marked; bytes from strangers that could forge a line or steer a terminal are replaced; a journal that does not
 * take an entry gets the line on standard error instead; a failing standard error is ignored, since there is nobody
 * left to tell. A journal, a pipe or a disk that takes nothing for a while stalls the thread that log_start() made, and no caller;
 * what does not fit into its queue is counted.
 *
 * May be called from any thread. */

#include "base/log.h"

#include <ctype.h>
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "base/buffer.h"

#define SD_JOURNAL_SUPPRESS_LOCATION /* the location would always be this file */
#include <systemd/sd-journal.h>

#include "base/clock.h"
#include "base/journal.h"
#include "base/log_fields.h"
#include "base/throttle.h"

#define LINES_MAX 20       /* of one message ... */
#define WINDOW_MS 10000    /* ... in this time */
#define FIELDS_MAX 24      /* fields of one journal entry */
#define NODE_MAX 64        /* with the NUL */
#define NAME_TEXT_MAX 32   /* a message's id as text, with the NUL */
#define LINE_SIZE (LOG_FIELDS_SIZE + 512)
#define ENTRY_SIZE (LOG_FIELDS_SIZE + FIELDS_MAX * sizeof("VIPD_"))
#define QUEUE_MAX 128 /* messages that wait for the thread */
#define END_S 1       /* for those that wait at the end */

struct message
{
    const char *id;
    enum log_level level;
    const char *text;
    const char *advice;
};

static const struct message CATALOGUE[LOG_IDS_N] = {
#define X(id, level, text, advice) [LOG_##id] = {#id, level, text, advice},
#include "base/log_catalogue.h"
#undef X
};

struct entry
{
    enum log_id id;
    struct timespec at;
    char fields[LOG_FIELDS_SIZE];
};

static struct
{
    bool runs;
    pthread_t thread;
    sem_t wake, ended;
    struct entry ring[QUEUE_MAX];
    unsigned head, n;
    unsigned lost;
} queue;

static struct
{
    pthread_mutex_t lock;
    enum log_level level;
    bool journal;
    bool colour;
    char node[NODE_MAX];
    struct throttle throttles[LOG_IDS_N];
} state = {.lock = PTHREAD_MUTEX_INITIALIZER, .level = LOG_NOTE};

/* systemd.exec(5): JOURNAL_STREAM holds device and inode of the stream; a redirected standard error differs. */
static bool is_connected_to_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    unsigned long long device, inode;
    struct stat stat;
    int end = 0;

    if (stream == NULL || sscanf(stream, "%llu:%llu%n", &device, &inode, &end) != 2 || stream[end] != '\0') {
        return false;
    }
    return fstat(STDERR_FILENO, &stat) == 0 && stat.st_dev == (dev_t)device && stat.st_ino == (ino_t)inode;
}

static bool wants_colour(void)
{
    const char *term = getenv("TERM");
    const char *refused = getenv("NO_COLOR");

    return isatty(STDERR_FILENO) == 1 && term != NULL && !streq(term, "dumb") &&
           (refused == NULL || refused[0] == '\0');
}

void log_init(const char *node, enum log_level level)
{
    pthread_mutex_lock(&state.lock);
    state.level = level;
    state.journal = is_connected_to_journal();
    state.colour = wants_colour();
    TEXT_COPY(state.node, node);
    pthread_mutex_unlock(&state.lock);
}

static const char *level_text(enum log_level level)
{
    switch (level) {
    case LOG_ERROR:
        return "error";
    case LOG_WARN:
        return "warn";
    case LOG_NOTE:
        return "note";
    case LOG_INFO:
        return "info";
    case LOG_TRACE:
        return "debug";
    }
    return "none";
}

static const char *level_colour(enum log_level level)
{
    switch (level) {
    case LOG_ERROR:
        return "\033[1;31m";
    case LOG_WARN:
        return "\033[33m";
    case LOG_NOTE:
        return "";
    case LOG_INFO:
    case LOG_TRACE:
        break;
    }
    return "\033[2m";
}

/* LEASE_LOST -> lease-lost */
static void message_name(enum log_id id, char ret[NAME_TEXT_MAX])
{
    size_t i = 0;

    for (const char *c = CATALOGUE[id].id; *c != '\0' && i < NAME_TEXT_MAX - 1; c++) {
        ret[i++] = *c == '_' ? '-' : (char)tolower((unsigned char)*c);
    }
    ret[i] = '\0';
}

/* "sentence (fields) [advice]" */
static void format_sentence(const struct message *message, const char *fields, char *ret, size_t size)
{
    bool has_fields = fields[0] != '\0', has_advice = message->advice[0] != '\0';

    snprintf(ret, size, "%s%s%s%s%s%s%s", message->text, has_fields ? " (" : "", fields, has_fields ? ")" : "",
        has_advice ? " [" : "", message->advice, has_advice ? "]" : "");
}

/* A full line in one write, so that the lines of two threads or processes do not mix. */
static void write_line(const struct message *message, const struct timespec *at_time, const char *name, const char *sentence)
{
    char line[LINE_SIZE];
    struct tm day;

    localtime_r(&at_time->tv_sec, &day);
    int n = snprintf(line, sizeof(line) - 1, "%02d:%02d:%02d.%03ld %s%s%s %s: %s", day.tm_hour, day.tm_min, day.tm_sec,
        at_time->tv_nsec / 1000000, state.colour ? level_colour(message->level) : "", level_text(message->level),
        state.colour ? "\033[0m" : "", name, sentence);
    if (n < 0) {
        return;
    }
    size_t len = (size_t)n < sizeof(line) - 1 ? (size_t)n : sizeof(line) - 2;
    line[len++] = '\n';
    for (size_t at = 0; at < len;) {
        ssize_t done = write(STDERR_FILENO, line + at, len - at);

        if (done > 0) {
            at += (size_t)done;
        } else if (done == 0 || errno != EINTR) {
            return;
        }
    }
}

/* The next "key=value" of *fields as "VIPD_KEY=value" in buf, the value without its quotes; its length, or 0 at the
 * end or where the rest is not a field. Words without '=' are skipped: the sentence shows them. */
static size_t next_field(const char **fields, char *buf, size_t size)
{
    const char *c = *fields;
    size_t n = 0;

    for (;;) {
        c += strspn(c, " ");
        if (*c == '\0') {
            return 0;
        }
        size_t word = strcspn(c, " =");
        if (word > 0 && c[word] == '=') {
            break;
        }
        c += word;
        if (*c == '=') {
            c++;
        }
    }
    for (const char *p = "VIPD_"; *p != '\0' && n < size; p++) {
        buf[n++] = *p;
    }
    for (; *c != '=' && n < size; c++) {
        buf[n++] = isalnum((unsigned char)*c) ? (char)toupper((unsigned char)*c) : '_';
    }
    if (n < size) {
        buf[n++] = *c++;
    }
    char end = ' ';
    if (*c == '"') {
        end = '"';
        c++;
    }
    for (; *c != '\0' && *c != end && n < size; c++) {
        if (end == '"' && *c == '\\' && c[1] != '\0') {
            c++;
        }
        buf[n++] = *c;
    }
    *fields = *c != '\0' ? c + 1 : c;
    return n;
}

#define OWN_FIELDS 6

static bool write_journal(const struct message *message, const char *name, const char *sentence, const char *fields)
{
    char text[LINE_SIZE], priority[32], id[64], node[NODE_MAX + 16], advice[256], entry[ENTRY_SIZE];
    const char *own[OWN_FIELDS] = {text, priority, id, "SYSLOG_IDENTIFIER=vipd", node, advice};
    struct iovec iov[OWN_FIELDS + FIELDS_MAX];
    size_t used = 0;
    int n = OWN_FIELDS;

    TEXT_PRINT(text, "MESSAGE=%s", sentence);
    TEXT_PRINT(priority, "PRIORITY=%d", (int)message->level);
    TEXT_PRINT(id, "VIPD_MSG_ID=%s", name);
    TEXT_PRINT(node, "VIPD_SELF=%s", state.node);
    TEXT_PRINT(advice, "VIPD_ADVICE=%s", message->advice);
    for (int i = 0; i < OWN_FIELDS; i++) {
        iov[i] = (struct iovec){.iov_base = (void *)(uintptr_t)own[i], .iov_len = strlen(own[i])};
    }
    while (n < OWN_FIELDS + FIELDS_MAX) {
        size_t len = next_field(&fields, entry + used, sizeof(entry) - used);
        if (len == 0) {
            break;
        }
        iov[n++] = (struct iovec){.iov_base = entry + used, .iov_len = len};
        used += len;
    }
    return sd_journal_sendv(iov, n) >= 0;
}

static void write_out(enum log_id id, const struct timespec *at, const char *fields)
{
    const struct message *message = &CATALOGUE[id];
    char name[NAME_TEXT_MAX], sentence[LINE_SIZE - 64];

    message_name(id, name);
    format_sentence(message, fields, sentence, sizeof(sentence));
    if (!state.journal || !write_journal(message, name, sentence, fields)) {
        write_line(message, at, name, sentence);
    }
}

/* With the lock, or without a thread. */
static void emit(enum log_id id, const char *fields)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    if (!queue.runs) {
        write_out(id, &now, fields);
    } else if (queue.n == QUEUE_MAX) {
        queue.lost++;
    } else {
        struct entry *entry = &queue.ring[(queue.head + queue.n++) % QUEUE_MAX];
        entry->id = id;
        entry->at = now;
        TEXT_COPY(entry->fields, fields);
        sem_post(&queue.wake);
    }
}

/* The oldest one, and how many were lost behind it; false: there is none. */
static bool take(struct entry *ret, unsigned *ret_lost)
{
    pthread_mutex_lock(&state.lock);
    bool found = queue.n > 0;
    if (found) {
        *ret = queue.ring[queue.head];
        queue.head = (queue.head + 1) % QUEUE_MAX;
        queue.n--;
    }
    *ret_lost = queue.n == 0 ? queue.lost : 0;
    queue.lost -= *ret_lost;
    pthread_mutex_unlock(&state.lock);
    return found;
}

static void *write_all(void *arg)
{
    static struct entry entry;
    unsigned lost;

    for (;;) {
        while (sem_wait(&queue.wake) < 0) {
        }
        if (!take(&entry, &lost)) {
            break; /* the end has been asked for */
        }
        write_out(entry.id, &entry.at, entry.fields);
        if (lost > 0) {
            TEXT_PRINT(entry.fields, "messages=%u", lost);
            write_out(LOG_LOST, &entry.at, entry.fields);
        }
    }
    sem_post(&queue.ended);
    return NULL;
}

int log_start(void)
{
    pthread_mutexattr_t attributes;

    /* whoever holds it has the priority of whoever waits */
    if (pthread_mutexattr_init(&attributes) == 0) {
        (void)pthread_mutexattr_setprotocol(&attributes, PTHREAD_PRIO_INHERIT);
        (void)pthread_mutex_init(&state.lock, &attributes);
        (void)pthread_mutexattr_destroy(&attributes);
    }
    sem_init(&queue.wake, 0, 0);
    sem_init(&queue.ended, 0, 0);
    int err = -pthread_create(&queue.thread, NULL, write_all, NULL);
    queue.runs = err == 0;
    return err;
}

static void stop_thread(void)
{
    struct timespec until;

    sem_post(&queue.wake); /* behind all others */
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += END_S;
    while (sem_timedwait(&queue.ended, &until) < 0) {
        if (errno != EINTR) {
            return; /* it hangs, and ends with the process */
        }
    }
    pthread_join(queue.thread, NULL);
    queue.runs = false;
}

void log_stop(void)
{
    if (queue.runs) {
        stop_thread();
    }
    if (state.journal && !queue.runs) {
        journal_wait_until_read(JOURNAL_SOCKET, END_S * 1000);
    }
}

/* One line for every message whose window has ended with something suppressed, whichever is being written now: a storm
 * that has stopped is reported too. */
static void report_suppressed(int64_t now_ms)
{
    for (int id = 0; id < LOG_IDS_N; id++) {
        uint32_t more = throttle_end(&state.throttles[id], now_ms, WINDOW_MS);

        if (more > 0) {
            emit((enum log_id)id, FORMAT_TEMP("suppressed=%u window_ms=%d", more, WINDOW_MS));
        }
    }
}

bool log_is_enabled(enum log_id id)
{
    return CATALOGUE[id].level <= state.level;
}

void log_write(enum log_id id, const char *fields, ...)
{
    char text[LOG_FIELDS_SIZE];
    int64_t now_ms;
    va_list args;

    if ((unsigned)id >= LOG_IDS_N) {
        abort(); /* a bug: the catalogue is closed */
    }
    pthread_mutex_lock(&state.lock);
    now_ms = (int64_t)clock_ms();
    report_suppressed(now_ms);
    if (CATALOGUE[id].level <= state.level &&
        (CATALOGUE[id].level == LOG_TRACE || throttle_pass(&state.throttles[id], now_ms, LINES_MAX, WINDOW_MS))) {
        va_start(args, fields);
        log_fields_format(text, fields, args);
        va_end(args);
        emit(id, text);
    }
    pthread_mutex_unlock(&state.lock);
}
