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
          - { name: test, suites: lint types proto reference test slow }
          - { name: kernel, suites: kernel }
          - { name: system, suites: separate operations console }
          - { name: release, suites: kubernetes packages install containers }
          # This job takes every new suite. The cluster suite needs cgroup v1, which these runners lack.
          - name: other suites
            suites: >-
              --except lint types proto reference test slow kernel separate operations console
              kubernetes packages install containers cluster
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      # The kernel and installation suites need root.
      - run: >-
          sudo env CI=true "PATH=$PATH" .ci/run
          ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}
          ${{ matrix.suites }}
