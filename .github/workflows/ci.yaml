name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - run: npm ci && npm test
      - run: npm run test:full

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      # With CI=true, the suites that need /proc or more loopback addresses would fail instead of being skipped.
      - run: npm ci && CI=false npm test
      - run: CI=false npm run test:full

  real-components:
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    env:
      ICHOR_CACHE: /var/tmp/ichor
    steps:
      - uses: actions/checkout@v4
        with:
          # The compatibility tests build earlier releases.
          fetch-depth: 0
      - uses: ./.github/actions/real-components
        with:
          cache: ci
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/install
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/small-host --project smoke whole-rotation
      - run: sudo --preserve-env env "PATH=$PATH" npm run tools
      - run: sudo --preserve-env env "PATH=$PATH" npm run test:real
