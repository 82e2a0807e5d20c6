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
          - { name: checks, suites: checks models }
          - { name: server, suites: server }
          - { name: network, suites: network }
          - { name: release, suites: release containers }
          # This job takes every new suite. The clusters need cgroup v1, which these runners lack.
          - name: other suites
            suites: --except checks models server network release containers clusters
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      # Several suites need root, and some fetch Debian's kernels and programs.
      - name: Run the suites
        run: >-
          sudo env CI=true "PATH=$PATH" DEBIAN_MIRROR=http://ftp.us.debian.org/debian .ci/run
          ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}
          ${{ matrix.suites }}
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs of ${{ matrix.name }}
          path: .ci/results
          include-hidden-files: true
