/*
 * Supports scripts that keepalived runs as a particular user.
 *
 * vipd has no privilege to change its user, so systemd does that. The script that is generated for a health
 * check or user hook connects to a systemd socket unit, whose service runs the same script again as that
 * user. If these units are not installed, the script runs as the daemon's user.
 *
 * The paths of the socket and of the script are passed in the environment. They contain the check's name,
 * such as chk_nginx, so a script that searches all command lines for its server would otherwise always find
 * one.
 */

#include <string.h>

#include "import/keepalived/keepalived_config.h"

#define USER_NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/*
 * A user hook needs the environment variables that describe the event. The generated script sends them to
 * the systemd socket as one line, and the systemd service reads that line from its standard input.
 */
#define PERL_SEND_HOOK_VARIABLES "print $s \"@ENV{qw(VIPD_NODE VIPD_REASON VIPD_STOPPING)}\\n\"; "
#define SHELL_READ_HOOK_VARIABLES                                                                            \
    "read -r VIPD_NODE VIPD_REASON VIPD_STOPPING; export VIPD_NODE VIPD_REASON VIPD_STOPPING; "

bool is_valid_user_name(const char *name)
{
    return name[0] != '\0' && name[0] != '-' && name[strspn(name, USER_NAME_CHARS)] == '\0';
}

const char *script_find_user(const struct ka_statement *root, const struct ka_statement *script)
{
    const struct ka_statement *user = statement_find_last(script, "user");

    if (user == NULL) {
        user = statement_find_global(root, "script_user");
    }
    const char *name = statement_get_word(user, 1);
    return is_valid_user_name(name) ? name : NULL;
}

static const char *get_program_kind_name(const struct user_program *program)
{
    return program->is_hook ? "hook" : "check";
}

const char *user_program_format_prologue(struct import *import, const struct user_program *program)
{
    return IMPORT_PRINT(
        import,
        "# Runs as %s if the units from systemd.d are installed. The last line read from the socket is the "
        "exit status.\n"
        "socket=/run/vipd-%s-%s\n"
        "if [ \"$1\" != run ] && [ -S \"$socket\" ]; then\n"
        "    export socket\n"
        "    exec perl -MIO::Socket::UNIX -e '$s = IO::Socket::UNIX->new($ENV{socket}) or die \"$!\\n\"; "
        "%s@l = "
        "<$s>; $r = pop @l; print @l; exit($r =~ /^(\\d+)$/ ? $1 : 1)'\n"
        "fi\n",
        program->user, get_program_kind_name(program), program->name,
        program->is_hook ? PERL_SEND_HOOK_VARIABLES : "");
}

void user_program_add_systemd_units(struct import *import, const struct user_program *program,
                                    const char *file, struct place at)
{
    const char *kind = get_program_kind_name(program);
    const char *description = IMPORT_PRINT(import, "%s %s for vipd, run as %s",
                                           program->is_hook ? "Hook" : "Check", program->name, program->user);
    const char *unit_name = IMPORT_PRINT(import, "vipd-%s-%s", kind, program->name);
    const char *socket_unit =
        IMPORT_PRINT(import,
                     "[Unit]\nDescription=%s\n\n"
                     "[Socket]\nListenStream=/run/%s\nSocketUser=vipd\nSocketMode=0600\nAccept=yes\n\n"
                     "[Install]\nWantedBy=sockets.target\n",
                     description, unit_name);
    /* As in keepalived, a notify script may take any time, and the processes that it starts outlive it. */
    const char *lifetime = "KillMode=process";
    if (!program->is_hook) {
        lifetime = IMPORT_PRINT(import, "RuntimeMaxSec=%us", program->timeout_s);
    }
    const char *service_unit = IMPORT_PRINT(
        import,
        "[Unit]\nDescription=%s\nCollectMode=inactive-or-failed\n\n"
        "[Service]\nUser=%s\nEnvironment=PROGRAM=/etc/vipd/%ss.d/%s\n"
        "ExecStart=/bin/sh -c '%s$$PROGRAM run 2>&1; r=$$?; echo; echo $$r'\n"
        "%sStandardOutput=socket\n%s\nLogLevelMax=notice\n",
        description, program->user, kind, file, program->is_hook ? SHELL_READ_HOOK_VARIABLES : "",
        program->is_hook ? "StandardInput=socket\n" : "", lifetime);

    draft_add_output_file(import, IMPORT_PRINT(import, "systemd.d/%s.socket", unit_name), false, socket_unit);
    draft_add_output_file(import, IMPORT_PRINT(import, "systemd.d/%s@.service", unit_name), false,
                          service_unit);
    import_add_note(import, IMPORT_NOTE, at, "user",
                    "%s runs as %s through two systemd units, which --nodes DIR writes. Copy the files in "
                    "systemd.d to /etc/systemd/system, and run `systemctl enable --now %s.socket`. Without "
                    "the units, it runs as the user vipd. /etc/vipd/%ss.d/%s and the script that it calls "
                    "must be owned by root, because "
                    "anyone who can change them can run commands as %s. vipd does not verify the owner of "
                    "that script, as "
                    "keepalived does with enable_script_security",
                    program->name, program->user, unit_name, kind, file, program->user);
}
