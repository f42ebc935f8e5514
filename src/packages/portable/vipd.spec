# src/packages/build defines vipd_version and vipd_root, the folder with the installed files, and fills in the lines of check-format.sh.
# Debian's rpm has no macros for systemd, so the scripts are written out. They do what those of the Debian package do.
%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w9.gzdio
# The examples and providers need programs that vipd does not.
%global __requires_exclude_from ^/usr/(share/|libexec/vipd/provider-)
# libvipd.pc must not make every node install pkg-config.
%global __requires_exclude pkg-config

Name: vipd
Version: %{vipd_version}
Release: 1
Summary: Highly available virtual IP addresses without split brain
License: LicenseRef-none-chosen AND LGPL-2.1-only AND LGPL-2.1-or-later AND LGPL-3.0-or-later AND LGPL-3.0-only WITH LGPL-3.0-linking-exception AND MIT AND BSD-2-Clause AND BSD-3-Clause AND ISC AND BSL-1.0 AND Zlib
Requires(post): systemd
Requires(preun): systemd
Requires(postun): systemd

%description
vipd keeps virtual IP addresses (VIPs) available on a cluster of machines, and
can replace keepalived. The nodes use Raft to agree on the owner of each VIP.
If the owner fails, another node takes over within a second.
Two machines never hold an exclusive VIP. A stateless VIP needs no quorum, and
keeps its connections when it moves.

This package contains the daemon, its command vipctl, and the client library.

%install
cp -a "%{vipd_root}/usr" "%{buildroot}/"
for folder in etc/vipd/checks.d etc/vipd/hooks.d etc/vipd/units.d etc/needrestart/conf.d usr/lib64; do
    install -d "%{buildroot}/$folder"
done
mv "%{buildroot}/usr/share/vipd/needrestart/vipd.conf" "%{buildroot}/etc/needrestart/conf.d/"
mv "%{buildroot}"/usr/lib/libvipd.* "%{buildroot}/usr/lib/pkgconfig" "%{buildroot}/usr/lib64/"

%pre
@CHECK_FORMAT@
if [ "$1" -gt 1 ]; then
    check_format /usr
fi

%post
systemd-sysusers vipd.conf
if [ "$1" -eq 1 ]; then
    # The unit does nothing until `vipctl init` or `vipctl join` has made the node's file.
    systemctl --quiet enable vipd.service
fi
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    if [ "$1" -eq 1 ]; then
        systemctl start vipd.service || true
    fi
fi

%preun
if [ "$1" -eq 0 ]; then
    if [ -d /run/systemd/system ]; then
        systemctl stop vipd.service 'vipd-*' || true
    fi
    for unit in /usr/lib/systemd/system/vipd*; do
        systemctl --quiet disable "${unit##*/}" 2>/dev/null || true
    done
fi

%postun
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload
    if [ "$1" -eq 0 ]; then
        # A daemon that its cluster has removed ends as failed.
        systemctl reset-failed vipd.service 2>/dev/null || true
    else
        # vipd-units outlives a restart of the daemon, so it needs one of its own.
        systemctl try-restart vipd-units.service || true
        systemctl try-restart vipd.service vipd-web.service vipd-metrics.timer || true
    fi
fi

%files
%dir /etc/vipd
%dir /etc/vipd/*.d
%config(noreplace) /etc/needrestart/conf.d/vipd.conf
/usr/bin/*
/usr/sbin/*
/usr/libexec/vipd
/usr/lib/systemd/system/*
/usr/lib/sysusers.d/*
/usr/lib64/libvipd.*
/usr/lib64/pkgconfig/*
/usr/include/vipd
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
/usr/share/man/man*/*
%dir /usr/share/doc/vipd
%doc /usr/share/doc/vipd/README.md
%doc /usr/share/doc/vipd/docs
%doc /usr/share/doc/vipd/examples
%license /usr/share/doc/vipd/copyright
%license /usr/share/doc/vipd/licences
