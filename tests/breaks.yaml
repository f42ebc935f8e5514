# What a program that follows the manual of 0.10 finds changed. `changelog` is a text in docs/changelog.md, beside the upgrade step.
- pattern: 'no program has long-lease-wait'
  changelog: The cause `long-lease-wait` is gone
- pattern: 'after a switch back.*role-barred'
  changelog: A former primary stays barred until its program says so
- pattern: 'exit 3 instead of 0 .*would lose its role check'
  changelog: If a script removes a VIP's last role check, add `--force`
- pattern: 'exit 3 instead of 0 .*(would close ports|would get the address|would no longer answer|would no longer be announced)'
  changelog: If a script closes a port that clients use
- pattern: ['history\[\d+\]\.vips was \d+, is \[', '<outage>\.vips was number and is array']
  changelog: An outage's `vips` is an array of names
- pattern: 'exit 5 instead of 0 .*was undone'
  changelog: If a script gives a service with clients new backends before they run
