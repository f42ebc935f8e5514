"""The seed of tests that make random choices. It is fixed, so that CI is repeatable; tests/run --release sets a new one."""

import os

RUN_SEED = int(os.environ.get("E2E_SEED", "25"))
