# What a program that follows the manual of 0.10 finds changed. `changelog` is a text in docs/changelog.md, beside the upgrade step.
- pattern: 'no program has long-lease-wait'
  changelog: The cause `long-lease-wait` is gone
