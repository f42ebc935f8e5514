"""Runs Debian's mail servers for tests. A server runs in an existing network namespace. A mount namespace overlays its packages' files
on this host's, so it needs no installation and changes nothing. It accepts mail for ops@mail.example.com and delivers it locally."""

import contextlib
import email
import email.policy
import mailbox
import pathlib
import signal
import subprocess

import pytest

from cluster import run, wait_until

FILES = pathlib.Path("/var/cache/vipd-tests/mail")
HOST = "mail.example.com"
COMMON = """
mount --make-rprivate / && mount -t tmpfs none "$folder/own" && cp -a "$files" "$folder/own/files"
for of in etc usr var; do
    mkdir "$folder/own/$of" "$folder/own/$of.work"
    mount -t overlay own -o "lowerdir=$folder/own/files/$of:/$of,upperdir=$folder/own/$of,workdir=$folder/own/$of.work" "/$of"
done
mkdir -p /var/mail && mount --bind "$folder/mail" /var/mail && chown root:mail /var/mail && chmod 2775 /var/mail
hostname mail.example.com
rm -f /etc/resolv.conf && echo nameserver 127.0.0.1 >/etc/resolv.conf
echo "127.0.0.1 localhost mail.example.com" >/etc/hosts
user() { grep -q "^$1:" /etc/passwd || { echo "$1:x:$2:$2::/:/usr/sbin/nologin" >>/etc/passwd; echo "$1:x:$2:" >>/etc/group; }; }
user ops 64201
touch /etc/aliases
"""
# Each script keeps its shell as the first process of the pid namespace, instead of replacing it with the
# server. The kernel clears the parent-death signal of a set-uid program, so the server alone would outlive a
# test that dies.
START = {
    # Exim is configured as its package does for the choice "internet site".
    "exim4": """
user Debian-exim 64202
printf '%s\\n' "dc_eximconfig_configtype='internet'" "dc_other_hostnames='mail.example.com'" \\
    "dc_local_interfaces=''" "dc_use_split_config='false'" "dc_localdelivery='mail_spool'" >/etc/exim4/update-exim4.conf.conf
echo mail.example.com >/etc/mailname
mkdir -p /var/spool/exim4 /var/log/exim4 && chown Debian-exim: /var/spool/exim4 /var/log/exim4
update-exim4.conf
exim4 -bdf -q1m
exit
""",
    # Postfix is configured with common restrictions against spam.
    "postfix": """
user postfix 64202
grep -q '^postdrop:' /etc/group || echo postdrop:x:64203: >>/etc/group
chgrp postdrop /usr/sbin/postqueue /usr/sbin/postdrop && chmod 2755 /usr/sbin/postqueue /usr/sbin/postdrop
chown postfix /var/lib/postfix
cp /usr/share/postfix/master.cf.dist /etc/postfix/master.cf
printf '%s\\n' 'compatibility_level = 3.6' 'myhostname = mail.example.com' 'mydestination = mail.example.com' \\
    'maillog_file = /dev/stdout' 'smtpd_helo_required = yes' \\
    'smtpd_helo_restrictions = reject_invalid_helo_hostname, reject_non_fqdn_helo_hostname' \\
    'smtpd_sender_restrictions = reject_non_fqdn_sender' 'strict_rfc821_envelopes = yes' 'smtpd_reject_unlisted_recipient = yes' \\
    'smtpd_recipient_restrictions = reject_non_fqdn_recipient, reject_unauth_destination, reject_unauth_pipelining' >/etc/postfix/main.cf
newaliases
postfix start-fg
exit
""",
}


@contextlib.contextmanager
def run_mail_server(kind, netns, folder):
    """Runs a mail server during the block, and yields a function that returns the mails that it has delivered."""
    if not (FILES / kind).is_dir():
        pytest.skip(f"no {kind} here: tests/install mail")
    for name in ("own", "mail"):
        (folder / name).mkdir(parents=True)
    script = f"set -e; folder={folder}; files={FILES / kind}\n{COMMON}{START[kind]}"
    log = folder / "log"
    with open(log, "wb") as out:
        words = ["ip", "netns", "exec", netns, "unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "bash", "-c", script]
        server = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT, start_new_session=True)

    def server_sends_smtp_greeting():
        assert server.poll() is None, log.read_text()
        ask = "exec 3<>/dev/tcp/127.0.0.1/25; read -r line <&3; echo $line"
        greeted = run("ip", "netns", "exec", netns, "bash", "-c", ask, check=False)
        return greeted.stdout.startswith("220 ")

    def read_delivered_mails():
        path = folder / "mail/ops"
        return [email.message_from_bytes(bytes(mail), policy=email.policy.default) for mail in mailbox.mbox(path)] if path.exists() else []

    try:
        wait_until(server_sends_smtp_greeting, f"{kind} listens", every=0.2)
        yield read_delivered_mails
    finally:
        server.send_signal(signal.SIGKILL)  # This also kills all other processes in its pid namespace.
        server.wait()
