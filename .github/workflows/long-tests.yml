# `make test-long` once a week, each part on a machine of its own. The parts `virtual` and `mesh` have their own
# kernels, and send traffic through Swarm's mesh. Tests that run only on request get their inputs here. A test that is
# skipped all the same leaves a warning on the run's page (tests/conftest.py).
name: long tests

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions: {}

jobs:
  parts:
    if: vars.CLOUDLET_DEVELOPMENT == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      contents: read
    outputs:
      names: ${{ steps.find.outputs.names }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - id: find
        run: |
          folders=$(printf '%s\n' tests/lab/*/*/test_*.py | cut -d / -f 4 | sort -u | xargs printf ', "%s"')
          echo "names=[\"unit\", \"simulation\"$folders]" >>"$GITHUB_OUTPUT"

  test:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # Tests of upgrades take older releases from the history.
          fetch-depth: 0
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version: "3.15"
      # Some parts run real applications from conda-forge.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
          generate-run-shell: false
      - name: Require Pulumi's official plugins
        run: |
          make ready
          if grep Stand-ins .cloudlet/toolchain; then exit 1; fi
      - name: Get Dokploy's templates and a keyring
        if: matrix.part == 'unit'
        run: |
          url=$(.venv/bin/python -c 'from cloudlet.operations.catalogue.source import DEFAULT; print(DEFAULT)')
          curl -fsSL --retry 3 -o "$RUNNER_TEMP/templates.tar.gz" "$url"
          sudo apt-get update
          sudo apt-get install -y gnome-keyring
      - name: Get other people's stack files
        if: matrix.part == 'public_files'
        run: |
          xargs -n 1 curl -fsSLO --retry 3 --create-dirs --output-dir "$RUNNER_TEMP/stacks" \
            <tests/lab/stacks/public_files/urls.txt
      - run: make test-long
        env:
          PART: ${{ matrix.part }}
          CLOUDLET_TEMPLATES: ${{ runner.temp }}/templates.tar.gz
          CLOUDLET_STACK_FILES: ${{ runner.temp }}/stacks
          CLOUDLET_CP_MEGABYTES: 200
          CLOUDLET_DROPS_WITHOUT_REPAIR: 2
      # These images exist only for ARM, so the lab's phones refuse them. The part has switched emulation on.
      - name: Run the published go-coffee in plain containers
        if: matrix.part == 'both_shops'
        run: |
          printf '%s\n' product barista kitchen counter proxy web |
            xargs -I {} docker pull --platform linux/arm/v7 "$CLOUDLET_ORIGINAL_IMAGES"
          .venv/bin/python -m pytest -v tests/lab/load/both_shops/test_shop_programs.py
        env:
          CLOUDLET_ORIGINAL_IMAGES: docker.io/juangonzalout/go-coffeeshop-{}:latest

  newest-sdk:
    if: vars.CLOUDLET_DEVELOPMENT == 'true'
    runs-on: ubuntu-24.04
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
      - name: Test the patches of Pulumi's SDK on its newest release
        run: |
          make ready-tests
          .venv/bin/pip install --upgrade pulumi
          .venv/bin/python -m pytest tests/unit/dynamic tests/unit/library tests/unit/program

  outdated:
    if: vars.CLOUDLET_DEVELOPMENT == 'true'
    runs-on: ubuntu-24.04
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
      - name: Report pinned images and a postmarketOS release that have fallen behind
        run: |
          make ready-packages
          .venv/bin/python -m tools.outdated

  mutation:
    if: vars.CLOUDLET_DEVELOPMENT == 'true'
    runs-on: ubuntu-24.04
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
      - run: |
          make ready-packages
          .venv/bin/pip install --no-deps -r tests/mutation/requirements.txt
          .venv/bin/python -m tests.mutation
