# Debian unstable changes daily, so this is a workflow of its own, which blocks no change.
name: Newest container engines

on:
  schedule:
    - cron: "43 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  newest:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: sudo env CI=true "PATH=$PATH" DEBIAN_MIRROR=http://ftp.us.debian.org/debian .ci/run newest
