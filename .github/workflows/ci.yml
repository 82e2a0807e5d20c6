name: CI

on:
  push:
    branches: [main]
  pull_request:
  # The nightly run and manual runs use the full tier.
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 310
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: test, suites: lint types build proto reference test integration slow }
          - { name: kernel, suites: kernel }
          - { name: system, suites: operations console }
          - { name: release, suites: kubernetes packages install containers }
          # This job takes every new suite. The cluster suites need cgroup v1, which these runners lack.
          - name: other suites
            suites: >-
              --except lint types build proto reference test integration slow kernel
              operations console kubernetes packages install containers cluster cluster-ha
              cluster-grow cluster-flannel
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - name: Install micromamba and Debian's archive keys
        run: |
          "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/micromamba" \
            --override-channels --channel conda-forge micromamba
          sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/micromamba
          sudo apt-get update -qq
          sudo apt-get install -qq --yes debian-archive-keyring
      - name: Let the tests use the checkout as other users, and run dhclient
        run: |
          sudo git config --system --add safe.directory '*'
          chmod o+x "$HOME"
          # Ubuntu's AppArmor profile forbids the test's own hook script and lease files.
          sudo mkdir -p /etc/apparmor.d/disable
          sudo ln -sf /etc/apparmor.d/sbin.dhclient /etc/apparmor.d/disable/
          if [ -f /etc/apparmor.d/sbin.dhclient ]; then sudo apparmor_parser --remove /etc/apparmor.d/sbin.dhclient || true; fi
      # The kernel and installation suites need root. Some suites fetch Debian's kernels and programs.
      - name: Run the suites
        run: >-
          sudo env CI=true "PATH=$PATH" DEBIAN_MIRROR=http://ftp.us.debian.org/debian .ci/run
          ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}
          ${{ matrix.suites }}
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs of ${{ matrix.name }}
          path: .ci/results
          include-hidden-files: true
