/* The adapters of health checks, each against something real on loopback: servers that answer, answer wrongly, or not at
 * all; programs that fail, hang, flood, or leave something behind. */

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <net/if.h>

#include "io/check/check.h"
#include "io/process/child.h"
#include "netns.h"

static uv_loop_t loop;
static struct launcher *launcher;
static char dir[64];
static bool own_mounts; /* of this process and all its threads */

struct seen
{
    struct check_run *run;
    int results;
    bool passed;
    char detail[CHECK_DETAIL_SIZE];
};

static void on_result(void *ud, const struct check_result *result)
{
    struct seen *seen = ud;
    seen->results++;
    seen->passed = result->outcome == CHECK_PASSED;
    snprintf(seen->detail, sizeof seen->detail, "%s", result->detail);
}

static bool is_gone(const void *arg)
{
    return !((const struct seen *)arg)->run;
}

static struct next_hop gateway; /* family 0: there is none */

static void begin(struct seen *seen, enum check_kind kind, const char *target, uint32_t timeout_ms)
{
    struct check_spec spec = {.name = "test", .kind = kind, .every_ms = 10000, .timeout_ms = timeout_ms, .fall = 1, .rise = 1};
    struct check_job job = {.spec = &spec, .name = spec.name, .dir = dir, .node = "a", .launcher = launcher, .gateway = gateway.via.family ? &gateway : NULL};

    snprintf(spec.target, sizeof spec.target, "%s", target);
    memset(seen, 0, sizeof *seen);
    static const struct check_ops OPS = {.on_result = on_result};
    assert_int_equal(check_start(&seen->run, &loop, &job, &OPS, seen), 0);
}

/* Runs it to its end: passed or not, in *seen the words. A start that is refused is a failure. */
static bool passes(struct seen *seen, enum check_kind kind, const char *target, uint32_t timeout_ms)
{
    begin(seen, kind, target, timeout_ms);
    assert_true(run_for(&loop, is_gone, seen, NETNS_DEADLINE_MS) >= 0);
    assert_int_equal(seen->results, 1);
    return seen->passed;
}

static void assert_fails(enum check_kind kind, const char *target, const char *why)
{
    struct seen seen;

    /* only what is to be late has little time */
    assert_false(passes(&seen, kind, target, strstr(why, "in time") != NULL ? 300 : NETNS_DEADLINE_MS));
    if (strstr(seen.detail, why) == NULL) {
        fail_msg("'%s' does not say '%s'", seen.detail, why);
    }
}

static void assert_passes(enum check_kind kind, const char *target, const char *why)
{
    struct seen seen;

    if (!passes(&seen, kind, target, NETNS_DEADLINE_MS)) {
        fail_msg("%s: %s", target, seen.detail);
    }
    if (strstr(seen.detail, why) == NULL) {
        fail_msg("'%s' does not say '%s'", seen.detail, why);
    }
}

/* ------------------------------------------------------------------ tcp, http */

static uint16_t port;

static int listening(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(fd, 8), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    port = ntohs(at.sin_port);
    return fd;
}

static const char *url(void)
{
    static char text[64];
    snprintf(text, sizeof text, "http://127.0.0.1:%u/x", port);
    return text;
}

/* A process that gives one connection that answer; it holds the connection when `hold`. */
static pid_t serve(int fd, const char *answer, size_t len, bool hold)
{
    pid_t pid = fork();

    assert_true(pid >= 0);
    if (pid == 0) {
        char request[1024];
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        int connection = accept(fd, NULL, NULL);
        ssize_t n = read(connection, request, sizeof request - 1);
        request[n > 0 ? n : 0] = '\0';
        bool good = strncmp(request, "GET /x HTTP/1.1\r\nHost: 127.0.0.1:", 33) == 0;
        (void)!write(connection, good ? answer : "BAD", good ? len : 3);
        while (hold) {
            (void)pause();
        }
        _exit(0);
    }
    return pid;
}

static void reap(pid_t pid)
{
    (void)kill(pid, SIGKILL);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static void http(void **state)
{
    static char flood[100000], hints[5000];
    static const struct
    {
        const char *answer, *why;
        bool pass, hold;
    } cases[] = {
        {"HTTP/1.1 200 OK\r\n\r\nhello", "status 200", true, false},
        {"HTTP/1.0 302 Found\r\n", "status 302", true, true}, /* the rest is not waited for */
        {"HTTP/1.1 204\r\n", "status 204", true, false},
        {"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\n", "status 200", true, true}, /* the first is not the final answer */
        {"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 199 Odd\r\n\r\nHTTP/1.1 503 Down\r\n", "status 503", false, true},
        {hints, "status 204", true, true},
        {"HTTP/1.1 103 Early Hints\r\n\r\n", "connection closed without a response", false, false},
        {"HTTP/1.1 101 Switching Protocols\r\n", "status 101", false, true},
        {"HTTP/1.1 404 Not Found\r\n\r\n", "status 404", false, false},
        {"HTTP/1.1 503 Down\r\n\r\n", "status 503", false, false},
        {"SSH-2.0-OpenSSH\r\n", "not HTTP: SSH-2.0-OpenSSH", false, false},
        {"HTTP/1.1 OK\r\n", "not HTTP", false, false},
        {"HTTP/1.1 20", "not HTTP", false, false},
        {"HTTP/1.1 2000 OK\r\n", "not HTTP", false, false},
        {"\x1b[2J\r\n", "not HTTP:  [2J", false, false},
        {"", "connection closed without a response", false, false},
        {"HTTP/1.1 200", "no answer in time", false, true}, /* the line has no end */
        {flood, "not HTTP", false, true},
    };
    int fd = listening();

    memset(flood, 'x', sizeof flood - 1);
    snprintf(hints, sizeof hints, "HTTP/1.1 103 Early Hints\nLink: %.4000s\n\nHTTP/1.1 204 No Content\n", flood);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        pid_t pid = serve(fd, cases[i].answer, strlen(cases[i].answer), cases[i].hold);
        if (cases[i].pass) {
            assert_passes(CHECK_HTTP, url(), cases[i].why);
        } else {
            assert_fails(CHECK_HTTP, url(), cases[i].why);
        }
        reap(pid);
    }
    close(fd);
    assert_fails(CHECK_HTTP, url(), "refused");
}

static void tcp(void **state)
{
    int fd = listening();
    char target[32];

    snprintf(target, sizeof target, "127.0.0.1:%u", port);
    assert_passes(CHECK_TCP, target, "connected");
    close(fd);
    assert_fails(CHECK_TCP, target, "refused");
    assert_fails(CHECK_TCP, "127.0.0.1", "expected ADDRESS:PORT");
}

/* ------------------------------------------------------------------ file, process, ping */

static void file_and_process(void **state)
{
    char path[128];

    assert_passes(CHECK_FILE, "/proc/self/stat", "exists");
    assert_fails(CHECK_FILE, "/nosuch", "No such file");
    assert_int_equal(prctl(PR_SET_NAME, "a) Z (b"), 0);
    snprintf(path, sizeof path, "/proc/%d/stat", getpid());
    assert_passes(CHECK_FILE, path, "exists");
    assert_int_equal(prctl(PR_SET_NAME, "vipd-check-me"), 0);
    assert_passes(CHECK_PROCESS, "vipd-check-me", "process");
    assert_fails(CHECK_PROCESS, "vipd-check-m", "no process");
    pid_t pid = fork();
    if (pid == 0) {
        (void)prctl(PR_SET_NAME, "vipd-zombie");
        _exit(0);
    }
    siginfo_t info;
    assert_int_equal(waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT), 0);
    assert_fails(CHECK_PROCESS, "vipd-zombie", "no process");
    reap(pid);
}

/* Whoever looks at a file there waits, until the file system is gone. */
static int dead_server(const char *at)
{
    char options[128];
    int fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);

    snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=0,group_id=0", fd);
    if (fd < 0 || !own_mounts || mount("dead", at, "fuse", 0, options) < 0) {
        printf("skipped: no file system that hangs (%s)\n", strerror(errno));
        skip();
    }
    return fd;
}

static bool has_result(const void *arg)
{
    return ((const struct seen *)arg)->results > 0;
}

/* As many as there are keep neither each other nor anybody else from a look; given up, they do not hold up the end. */
static void files_on_a_dead_server(void **state)
{
    struct seen seen[16];
    char at[128], file[160];

    snprintf(at, sizeof at, "%s/server", dir);
    snprintf(file, sizeof file, "%s/file", at);
    assert_int_equal(mkdir(at, 0755), 0);
    int fd = dead_server(at);
    for (int i = 0; i < 16; i++) {
        begin(&seen[i], CHECK_FILE, file, 100);
    }
    assert_passes(CHECK_FILE, "/proc/self/stat", "exists");
    assert_passes(CHECK_PROCESS, "vipd-check-me", "process");
    for (int i = 0; i < 16; i++) {
        assert_true(run_for(&loop, has_result, &seen[i], NETNS_DEADLINE_MS) >= 0);
        assert_string_equal(seen[i].detail, "no answer in time");
        check_abandon(&seen[i].run);
    }
    uv_run(&loop, UV_RUN_DEFAULT); /* until nothing is left, though the server hangs as before */
    close(fd);
    assert_int_equal(umount2(at, MNT_DETACH), 0);
}

static void ping(void **state)
{
    if (!netns_available()) {
        skip();
    }
    sh("ip link set lo up; ip link add dm0 type veth peer name dm1; ip link set dm1 up; ip addr add 10.9.0.1/24 dev dm0; "
       "ip -6 addr add fd09::1/64 dev dm0 nodad; ip link set dm0 up");
    assert_passes(CHECK_PING, "127.0.0.1", "answered");
    assert_passes(CHECK_PING, "::1", "answered");
    assert_passes(CHECK_PING, "10.9.0.1", "answered");
    assert_fails(CHECK_PING, "10.9.0.77", "no answer in time");
    assert_fails(CHECK_PING, "192.0.2.1", "unreachable");
    assert_fails(CHECK_PING, "gateway", "no default route");
    gateway = (struct next_hop){.ifindex = (int)if_nametoindex("dm0"), .via = address("fd09::77")};
    assert_fails(CHECK_PING, "gateway", "no answer in time");
    gateway.via = address("10.9.0.77");
    assert_fails(CHECK_PING, "gateway", "no answer in time");
    sh("ip link del dm0");
    int ready[2]; /* a router that answers, in a namespace of its own */
    assert_int_equal(pipe(ready), 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)!write(ready[1], unshare(CLONE_NEWNET) == 0 ? "y" : "n", 1);
        for (;;) {
            (void)pause();
        }
    }
    char made = 'n';
    assert_int_equal(read(ready[0], &made, 1), 1);
    assert_int_equal(made, 'y');
    sh("ip link add p type veth peer name q netns %d; ip addr add 10.8.0.1/24 dev p; ip link set p up", pid);
    sh("nsenter -t %d -n sh -c 'ip addr add 10.8.0.2/24 dev q; ip link set q up'", pid);
    gateway = (struct next_hop){.ifindex = (int)if_nametoindex("p"), .via = address("10.8.0.2")};
    wait_up("p");
    assert_passes(CHECK_PING, "gateway", "answered");
    reap(pid);
    close(ready[0]);
    close(ready[1]);
}

/* ------------------------------------------------------------------ exec */

static void program(const char *name, const char *text, mode_t mode)
{
    char path[128];

    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    fprintf(file, "#!/bin/sh\n%s\n", text);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path, mode), 0);
}

/* Starts a run, and keeps the event loop from running until the run's timeout is over. */
static void run_with_stall(struct seen *seen, enum check_kind kind, const char *target, uint32_t timeout_ms)
{
    uv_update_time(&loop);
    begin(seen, kind, target, timeout_ms);
    uv_sleep(timeout_ms + 1);
    assert_true(run_for(&loop, is_gone, seen, NETNS_DEADLINE_MS) >= 0);
    assert_int_equal(seen->results, 1);
}

static void a_stall_of_the_daemon_fails_no_working_target(void **state)
{
    static const char ANSWER[] = "HTTP/1.1 200 OK\r\n\r\n";
    const uint32_t ample_ms = 4000;
    struct seen seen;
    int fd = listening();
    pid_t server = serve(fd, ANSWER, strlen(ANSWER), false);

    run_with_stall(&seen, CHECK_HTTP, url(), ample_ms);
    reap(server);
    assert_string_equal(seen.detail, "status 200");

    run_with_stall(&seen, CHECK_HTTP, url(), 100); /* Nobody accepts this connection. */
    close(fd);
    assert_string_equal(seen.detail, "no answer in time");

    run_with_stall(&seen, CHECK_FILE, "/proc/self/stat", ample_ms);
    assert_true(seen.passed);
}

static pid_t pid_in(const char *name)
{
    char path[128], text[32] = "";

    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *file = fopen(path, "re");
    if (file != NULL) {
        (void)!fgets(text, sizeof text, file);
        fclose(file);
    }
    return atoi(text);
}

static bool is_dead(const void *arg)
{
    return kill(*(const pid_t *)arg, 0) < 0;
}

static void exec(void **state)
{
    program("good", "echo \"$VIPD_CHECK on $VIPD_NODE\"; read x; test -z \"$HOME\"", 0755);
    assert_passes(CHECK_EXEC, "good", "exit 0: test on a");
    program("bad", "printf 'no \\033[2J\\nprimary' >&2; exit 3", 0700);
    assert_fails(CHECK_EXEC, "bad", "exit 3: no  [2J primary");
    program("killed", "kill -9 $$", 0755);
    assert_fails(CHECK_EXEC, "killed", "killed by signal 9");
    program("open", "exit 0", 0757);
    assert_fails(CHECK_EXEC, "open", "is writable by users other");
    program("plain", "exit 0", 0644);
    assert_fails(CHECK_EXEC, "plain", "is not an executable file");
    assert_fails(CHECK_EXEC, "nosuch", "No such file");
    program("foreign", "exit 0", 0755);
    char path[128];
    snprintf(path, sizeof path, "%s/foreign", dir);
    if (geteuid() == 0) {
        assert_int_equal(chown(path, 1, 1), 0);
        assert_fails(CHECK_EXEC, "foreign", "is not owned by root");
    }
    assert_int_equal(chmod(dir, 0777), 0);
    assert_fails(CHECK_EXEC, "good", "is writable by users other");
    assert_int_equal(chmod(dir, 0755), 0);
    snprintf(path, sizeof path, "%s/garbage", dir);
    FILE *file = fopen(path, "we");
    fputs("\177ELF nonsense", file);
    fclose(file);
    assert_int_equal(chmod(path, 0755), 0);
    assert_fails(CHECK_EXEC, "garbage", "garbage: neither a program");
    assert_int_equal(truncate(path, 0), 0);
    file = fopen(path, "we");
    fputs("#!/bin/sh\r\nexit 0\r\n", file);
    fclose(file);
    assert_fails(CHECK_EXEC, "garbage", "Windows line endings");
}

static void exec_that_hangs(void **state)
{
    char text[256];
    struct seen seen;

    snprintf(text, sizeof text, "echo waiting; trap '' TERM; sleep 600 & echo $! >%s/grandchild; wait", dir);
    program("hangs", text, 0755);
    assert_false(passes(&seen, CHECK_EXEC, "hangs", 2000));
    assert_non_null(strstr(seen.detail, "killed: waiting"));
    pid_t left = pid_in("grandchild");
    assert_true(left > 0);
    assert_true(run_for(&loop, is_dead, &left, NETNS_DEADLINE_MS) >= 0);
}

static void exec_that_floods(void **state)
{
    program("floods", "exec yes", 0755);
    struct seen seen;
    assert_false(passes(&seen, CHECK_EXEC, "floods", NETNS_DEADLINE_MS));
    assert_non_null(strstr(seen.detail, "more than 65536 bytes"));
}

/* What it leaves in its group is killed with it; what leaves the group lives on, and delays nothing though it has the
 * output open. */
static void exec_that_leaves_something_behind(void **state)
{
    char text[512];
    struct seen seen;

    snprintf(text, sizeof text, "sleep 600 & echo $! >%s/left", dir);
    program("leaves", text, 0755);
    assert_true(passes(&seen, CHECK_EXEC, "leaves", NETNS_DEADLINE_MS));
    pid_t left = pid_in("left");
    assert_true(left > 0);
    assert_true(run_for(&loop, is_dead, &left, NETNS_DEADLINE_MS) >= 0);
    snprintf(text, sizeof text, "setsid sh -c 'echo $$ >%s/away.new; mv %s/away.new %s/away; exec sleep 600' &\n"
                                "while ! test -e %s/away; do :; done", dir, dir, dir, dir);
    program("forks-away", text, 0755);
    assert_true(passes(&seen, CHECK_EXEC, "forks-away", NETNS_DEADLINE_MS));
    left = pid_in("away");
    assert_true(left > 0 && kill(left, 0) == 0);
    (void)kill(left, SIGKILL);
}

/* Given up at any moment nothing comes any more, and nothing is left. */
static void given_up(void **state)
{
    static const struct
    {
        enum check_kind kind;
        const char *target;
    } cases[] = {{CHECK_EXEC, "hangs"}, {CHECK_FILE, "/"}, {CHECK_PROCESS, "nosuch"}, {CHECK_TCP, "127.0.0.1:1"},
                 {CHECK_HTTP, "http://127.0.0.1:1/"}};

    program("hangs", "sleep 600", 0755);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (int turns = 0; turns < 2; turns++) {
            struct seen seen;
            begin(&seen, cases[i].kind, cases[i].target, 600000);
            for (int k = 0; k < turns && seen.run; k++) {
                uv_run(&loop, UV_RUN_NOWAIT);
            }
            if (seen.run) {
                int results = seen.results;
                check_abandon(&seen.run);
                uv_run(&loop, UV_RUN_DEFAULT); /* until nothing is left */
                assert_true(seen.results == results && !seen.run);
                assert_true(waitpid(-1, NULL, WNOHANG) == 0); /* no zombie, only the launcher */
            }
        }
    }
}

/* ------------------------------------------------------------------ standard input */

static int ended_code = -1;
static enum child_end ended_how;
static char ended_output[CHILD_OUTPUT_KEPT + 1];

static void on_child_ended(void *ud, const struct child_result *result)
{
    ended_code = result->code;
    ended_how = result->end;
    snprintf(ended_output, sizeof ended_output, "%s", result->output);
}

static void on_child_gone(void *ud)
{
    *(bool *)ud = true;
}

static void input_of_a_child(void **state)
{
    static const struct child_ops CHILD = {.ended = on_child_ended, .gone = on_child_gone};
    const char *const env[] = {NULL};
    struct child_spec spec = {.program = {.path = "/bin/cat", .env = env}, .input = "{\"event\":1}", .input_len = 11, .timeout_ms = 5000};
    struct child *child;
    bool gone = false;

    assert_int_equal(child_start(&child, launcher, &spec, &CHILD, &gone), 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_true(gone && ended_code == 0);
    assert_string_equal(ended_output, "{\"event\":1}");
    spec.input_len = CHILD_INPUT_MAX + 1;
    assert_int_equal(child_start(&child, launcher, &spec, &CHILD, &gone), -EMSGSIZE);
    spec.input = NULL;
    spec.input_len = 0;
    spec.program.path = "/nosuch";
    assert_int_equal(child_start(&child, launcher, &spec, &CHILD, &gone), 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(ended_how, CHILD_REFUSED);
    assert_string_equal(ended_output, "/nosuch: No such file or directory");
}

/* ------------------------------------------------------------------ what a program inherits */

static void a_program_inherits_nothing_harmful(void **state)
{
    program("inherits", "cat /proc/self/oom_score_adj; ulimit -r; nice; ls /proc/self/fd | wc -l; "
                        "grep -E '^(SigIgn|SigBlk|CapPrm|CapEff|CapAmb)' /proc/self/status | grep -vE ':.0+$'; chrt -p $$ | grep -c OTHER",
            0755);
    struct seen seen;
    char expected[64];
    int own = getpriority(PRIO_PROCESS, 0); /* below the ordinary one it stays */
    snprintf(expected, sizeof expected, "exit 0: 0 0 %d 4 1", own > 0 ? own : 0); /* ls has its directory open */
    assert_true(passes(&seen, CHECK_EXEC, "inherits", NETNS_DEADLINE_MS));
    assert_string_equal(seen.detail, expected);
}

/* ------------------------------------------------------------------ the launcher's end */

static void another_launcher(void **state)
{
    char path[64];
    struct seen seen;

    program("sleeps", "sleep 600", 0755);
    begin(&seen, CHECK_EXEC, "sleeps", 600000);
    snprintf(path, sizeof path, "/proc/self/task/%d/children", getpid());
    FILE *file = fopen(path, "re");
    int pid = 0;
    assert_int_equal(fscanf(file, "%d", &pid), 1);
    fclose(file);
    assert_int_equal(kill(pid, SIGKILL), 0);
    assert_true(run_for(&loop, is_gone, &seen, NETNS_DEADLINE_MS) >= 0);
    assert_string_equal(seen.detail, "killed by signal 9");
    program("good", "exit 0", 0755);
    assert_passes(CHECK_EXEC, "good", "exit 0");
}

/* ------------------------------------------------------------------ a busy host */

#define HOGS 8

static pid_t hogs[HOGS];

/* All on one processor, with 24 times the weight of what the test starts: a program waits for its turn, and gets one. */
static void begin_hogs(void)
{
    for (int i = 0; i < HOGS; i++) {
        hogs[i] = fork();
        if (hogs[i] == 0) {
            (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
            (void)!nice(-5);
            for ([[maybe_unused]] volatile unsigned n = 0;; n++) {
            }
        }
    }
}

#define TURN_MS 20 /* a program that waits for its turn among the hogs waits for longer */

struct turn
{
    uint64_t began_ns;
    struct rusage usage;
};

static struct turn begin_turn(void)
{
    struct turn turn = {.began_ns = uv_hrtime()};

    assert_int_equal(getrusage(RUSAGE_THREAD, &turn.usage), 0);
    return turn;
}

static uint64_t get_processor_ns(const struct rusage *usage)
{
    struct timeval sum;

    timeradd(&usage->ru_utime, &usage->ru_stime, &sum);
    return (uint64_t)sum.tv_sec * 1000000000 + (uint64_t)sum.tv_usec * 1000;
}

/* Returns the turn's wall time if the thread has blocked. Otherwise only a stall of the machine can have
 * added to its processor time. */
static uint64_t measure_turn_ns(const struct turn *turn)
{
    struct turn now = begin_turn();

    if (now.usage.ru_nvcsw > turn->usage.ru_nvcsw) {
        return now.began_ns - turn->began_ns;
    }
    return get_processor_ns(&now.usage) - get_processor_ns(&turn->usage);
}

/* A real-time thread starts checks of each kind, 8 times: how many of them had a turn of its loop that took longer than TURN_MS. */
static int held_up(void)
{
    static const struct
    {
        enum check_kind kind;
        const char *target;
    } cases[] = {{CHECK_EXEC, "good"}, {CHECK_FILE, "/"}, {CHECK_PROCESS, "nosuch"}};
    int late = 0;

    for (int i = 0; i < 24; i++) {
        struct seen seen;
        uint64_t longest = 0;
        struct turn turn = begin_turn();
        begin(&seen, cases[i % 3].kind, cases[i % 3].target, 5000);
        while (seen.run) {
            uint64_t took = measure_turn_ns(&turn);
            longest = took > longest ? took : longest;
            struct pollfd wait = {.fd = uv_backend_fd(&loop), .events = POLLIN};
            (void)!poll(&wait, 1, uv_backend_timeout(&loop));
            turn = begin_turn();
            uv_run(&loop, UV_RUN_NOWAIT);
        }
        late += longest > TURN_MS * 1000000ull;
    }
    return late;
}

static void a_busy_host_does_not_hold_up_the_loop(void **state)
{
    cpu_set_t all, one;
    struct sched_param realtime = {.sched_priority = 1}, ordinary = {.sched_priority = 0};

    program("good", "exit 0", 0755);
    assert_int_equal(sched_getaffinity(0, sizeof all, &all), 0);
    CPU_ZERO(&one);
    for (size_t cpu = 0; CPU_COUNT(&one) == 0; cpu++) {
        if (CPU_ISSET(cpu, &all)) {
            CPU_SET(cpu, &one);
        }
    }
    assert_int_equal(sched_setaffinity(0, sizeof one, &one), 0);
    struct launcher *before = launcher;
    assert_int_equal(launcher_open(&launcher, &loop), 0); /* on this processor, too */
    begin_hogs();
    int late = -2;
    if (sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &realtime) == 0) {
        late = held_up();
        (void)sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &ordinary);
    }
    for (int i = 0; i < HOGS; i++) {
        reap(hogs[i]);
    }
    launcher_close(launcher);
    launcher = before;
    assert_int_equal(sched_setaffinity(0, sizeof all, &all), 0);
    if (late == -2) {
        printf("skipped: no real-time threads here\n");
        skip();
    }
    assert_in_range(late, 0, 4); /* of 24, for the machine itself may stand still; for the hogs all of a kind are late */
}

static int before(void **state)
{
    own_mounts = unshare(CLONE_NEWNS) == 0 && mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) == 0;
    strcpy(dir, "/tmp/vipd-checks-XXXXXX");
    return mkdtemp(dir) == NULL || chmod(dir, 0755) < 0 || uv_loop_init(&loop) < 0 || launcher_open(&launcher, &loop) < 0;
}

static int after(void **state)
{
    char command[128];

    snprintf(command, sizeof command, "rm -rf %s", dir);
    launcher_close(launcher);
    return system(command) != 0 || uv_run(&loop, UV_RUN_DEFAULT) != 0 || uv_loop_close(&loop) != 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tcp), cmocka_unit_test(http), cmocka_unit_test(file_and_process),
        cmocka_unit_test(files_on_a_dead_server), cmocka_unit_test(ping),
        cmocka_unit_test(exec), cmocka_unit_test(exec_that_hangs), cmocka_unit_test(exec_that_floods),
        cmocka_unit_test(exec_that_leaves_something_behind), cmocka_unit_test(given_up),
        cmocka_unit_test(input_of_a_child), cmocka_unit_test(a_program_inherits_nothing_harmful),
        cmocka_unit_test(another_launcher), cmocka_unit_test(a_busy_host_does_not_hold_up_the_loop),
        cmocka_unit_test(a_stall_of_the_daemon_fails_no_working_target),
    };

    return cmocka_run_group_tests(tests, before, after);
}
