name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  ICHOR_CACHE: /var/tmp/ichor

jobs:
  simulation:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        job: [search, enumeration]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: .ci/nightly ${{ matrix.job }}

  real-components:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        job: [integration, talos-1, talos-2, talos-3, talos-4, matrix]
    steps:
      - uses: actions/checkout@v4
        with:
          # The compatibility tests build earlier releases.
          fetch-depth: 0
      - uses: ./.github/actions/real-components
        with:
          cache: ${{ matrix.job }}
      - run: sudo --preserve-env env "PATH=$PATH" .ci/nightly ${{ matrix.job }}

  # The VM takes its kernel and QEMU from the host's Debian mirror.
  vm:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: node:26-bookworm
      options: --privileged --cgroupns=host
      # A cluster cannot run on the container's overlay file system.
      volumes: ["/var/tmp/ichor:/var/tmp/ichor"]
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/real-components
        with:
          cache: vm
      - run: .ci/nightly vm
