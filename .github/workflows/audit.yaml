name: Audit

on:
  schedule:
    - cron: "43 5 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm ci --ignore-scripts
      # The libraries that the build bundles are dev dependencies.
      - name: Check for known vulnerabilities
        run: npm audit --include=dev
      - name: Check the registry's signatures
        if: ${{ !cancelled() }}
        run: npm audit signatures
