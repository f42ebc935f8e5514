# What a program that follows the manual of 0.9 finds changed. `changelog` is a text in docs/changelog.md, beside the upgrade step.
- pattern:
    - 'arbiter=auto'
    - '(settings\.arbiter|attributes\[arbiter\]\.to) was "auto", is "unset"'
  changelog: '`auto` becomes `unset`'
- pattern:
    - '\b(alarms|backend.redundancy|flap.damping|input.filter|long.lease(_ms)?|move.on.refusal|pair.drain|restore.votes)\b'
    - '(settings\.|the key )when_free is gone'
    - '(set when-free=on --dry-run: no would_change|prints .setting when_free: code 0, would change 0)'
    - 'changes\[settings settings\]\.attributes\[when-free\] is lost'
  changelog: These settings are gone, and every cluster behaves as a new one did
- pattern: 'no program has gateway-unsuitable'
  changelog: The cause `gateway-unsuitable`
- pattern: 'no program has earlier-default'
  changelog: no longer suggests newer defaults
- pattern: 'all_failed was "(keep|use)", is "(release|refuse)"'
  changelog: 'Every role check gets `all-failed: release`'
- pattern:
    - 'new daemon: vipctl (diff|apply|settings \(after apply) -f bare\.yaml'
    - 'apply -f fewer\.yaml --dry-run: exit 3 instead of 0'
  changelog: If a script relies on `apply` or `diff` to remove things, add `--prune`
- pattern: '^new vipctl, old daemon: .*exit 3 instead of 0 \(vipctl: the document omits'
  changelog: a document also exits with 3 if it omits a setting that 0.9 would reset
- pattern:
    - 'vipctl export: it leaves out (secrets|default settings)'
    - 'vipctl export( --timeout 3s)?: the key secrets is gone'
  changelog: If your backup is a plain `vipctl export`, add `--state` or `--secrets`
- pattern: 'service[ .]add without-allow.*(exit|code) 3'
  changelog: Give every new service `--allow`
- pattern: 'key rotate --dry-run.*exit 6 instead of 0'
  changelog: If a script runs `vipctl key rotate` without a new key, expect exit code 6
- pattern: '--wait.*exit 5 instead of 0 \(vipctl: committed, but now '
  changelog: expect exit code 5 when a VIP or service that was served no longer is
