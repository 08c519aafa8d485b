# Installs cloudlet on both kinds of Macs, previews the dev lab, and lets an `up` fail at a terminal.
# None of this needs Docker or a phone.
name: macos

on:
  push:
    branches: [main]
  pull_request:

permissions: {}

concurrency:
  group: macos-${{ github.ref }}
  cancel-in-progress: true

jobs:
  preview:
    # GitHub gives a fork's pull request no variables.
    if: >-
      vars.CLOUDLET_DEVELOPMENT == 'true' ||
      (github.event_name == 'pull_request' &&
      github.event.pull_request.head.repo.full_name != github.repository)
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-15, macos-15-intel]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version: "3.15"
      - run: make ready-load
      - run: make preview
      - run: make ready-packages
      - run: .venv/bin/python -m pytest tests/lab/lifecycle/lifecycle/test_failure_at_a_terminal.py
