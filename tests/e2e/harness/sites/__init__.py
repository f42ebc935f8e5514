"""The parts of `tests/nemesis --site`, which tests a whole site by what its client gets (docs/dev/testing.md)."""
