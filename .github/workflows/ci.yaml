name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
          cache: npm
      - run: npm ci && npm test

  real-components:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 75 }}
    env:
      ICHOR_CACHE: /var/tmp/ichor
      TIER: ${{ github.event_name == 'schedule' && 'test:nightly' || 'test:real' }}
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 20
          cache: npm
      - uses: actions/setup-go@v5
        with:
          go-version-file: test/tools/talos/go.mod
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache@v4
        with:
          path: /var/tmp/ichor/tools
          key: tools-${{ hashFiles('test/tools/**', 'test/talos/**/*.go') }}
          restore-keys: tools-
      - run: npm ci
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/install
      - run: sudo --preserve-env env "PATH=$PATH" npm run "$TIER"
