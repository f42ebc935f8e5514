# What a program that follows the manual of 0.9 finds changed. `changelog` is a text in docs/changelog.md, beside the upgrade step.
- pattern:
    - 'arbiter=auto'
    - 'settings\.arbiter was "auto", is "unset"'
  changelog: '`auto` becomes `unset`'
- pattern:
    - '\b(alarms|backend.redundancy|flap.damping|input.filter|long.lease(_ms)?|move.on.refusal|pair.drain|restore.votes)\b'
    - 'settings\.when_free is gone'
  changelog: These settings are gone, and every cluster behaves as a new one did
- pattern: 'no program has gateway-unsuitable'
  changelog: The cause `gateway-unsuitable`
- pattern: 'no program has earlier-default'
  changelog: no longer suggests newer defaults
- pattern: 'all_failed was "(keep|use)", is "(release|refuse)"'
  changelog: 'Every role check gets `all-failed: release`'
