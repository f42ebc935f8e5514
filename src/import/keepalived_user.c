/* Scripts that keepalived runs as a user of their own. vipd has no right to change its user, so that systemd does it: the program of a check or hook
 * asks a socket, behind which a unit runs the script. Without these units it runs as the daemon's user. */

#include "import/keepalived_config.h"

const char *script_user(const struct statement *root, const struct statement *script)
{
    const struct statement *user = statement_last(script, "user");
    const char *name = statement_word(user != NULL ? user : global_last(root, "script_user"), 1);

    return name[0] != '\0' && name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-")] == '\0' ? name : NULL;
}

/* A hook's script is told what happened, in one line. */
static bool is_hook(const struct user_program *program)
{
    return streq(program->kind, "hook");
}

const char *user_call(struct import *import, const struct user_program *program)
{
    return IMPORT_PRINT(import,
                       "# As %s, where the units of systemd.d are installed; the last line that the socket gives is the exit status.\n"
                       "socket=/run/vipd-%s-%s\n"
                       "if [ \"$1\" != run ] && [ -S \"$socket\" ]; then\n"
                       "    exec perl -MIO::Socket::UNIX -e '$s = IO::Socket::UNIX->new(shift) or die \"$!\\n\"; %s@l = <$s>; $r = pop @l; print @l; exit($r =~ /^(\\d+)$/ ? $1 : 1)' \"$socket\"\n"
                       "fi\n",
                       program->user, program->kind, program->name, is_hook(program) ? "print $s \"@ENV{qw(VIPD_NODE VIPD_REASON VIPD_STOPPING)}\\n\"; " : "");
}

void user_units(struct import *import, const struct user_program *program, const char *file, struct place at)
{
    static const char TOLD[] = "read -r VIPD_NODE VIPD_REASON VIPD_STOPPING; export VIPD_NODE VIPD_REASON VIPD_STOPPING; ";
    struct arena *arena = &import->arena;
    const char *title = arena_print(arena, "%s %s of vipd, as %s", is_hook(program) ? "Hook" : "Check", program->name, program->user);
    const char *unit = arena_print(arena, "vipd-%s-%s", program->kind, program->name);

    draft_product(import, arena_print(arena, "systemd.d/%s.socket", unit), false,
                  arena_print(arena,
                              "[Unit]\nDescription=%s\n\n"
                              "[Socket]\nListenStream=/run/%s\nSocketUser=vipd\nSocketMode=0600\nAccept=yes\n\n"
                              "[Install]\nWantedBy=sockets.target\n",
                              title, unit));
    draft_product(import, arena_print(arena, "systemd.d/%s@.service", unit), false,
                  arena_print(arena,
                              "[Unit]\nDescription=%s\nCollectMode=inactive-or-failed\n\n"
                              "[Service]\nUser=%s\nExecStart=/bin/sh -c '%s/etc/vipd/%ss.d/%s run 2>&1; r=$$?; echo; echo $$r'\n"
                              "%sStandardOutput=socket\nRuntimeMaxSec=%us\nLogLevelMax=notice\n",
                              title, program->user, is_hook(program) ? TOLD : "", program->kind, file, is_hook(program) ? "StandardInput=socket\n" : "", program->limit_s));
    note(import, IMPORT_NOTE, at, "user",
         "%s runs as %s by two units of systemd, which --nodes DIR writes: copy systemd.d to /etc/systemd/system, and `systemctl enable --now %s.socket`. "
         "Without them it runs as the user vipd. /etc/vipd/%ss.d/%s has to belong to root: who can change it can do what %s can",
         program->name, program->user, unit, program->kind, file, program->user);
}
