name: Set up for real components
description: Installs Node.js, Go, micromamba and the npm packages, and restores the programs that earlier runs built.

inputs:
  cache:
    description: Names the cache. Jobs that build different programs need their own.
    required: true

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with:
        node-version: 26
        cache: npm
    - uses: actions/setup-go@v5
      with:
        go-version: "1.27"
        check-latest: true
        cache: false
    - uses: mamba-org/setup-micromamba@v2
    - uses: actions/cache@v4
      with:
        path: ${{ env.ICHOR_CACHE }}/tools
        key: tools-${{ inputs.cache }}-${{ hashFiles('test/tools/**', 'test/talos/**/*.go') }}
        restore-keys: tools-${{ inputs.cache }}-
    # Docker drops forwarded packets. With br_netfilter loaded, that includes those between the test nodes.
    - run: if command -v docker; then sudo iptables -I FORWARD -i ichor+ -o ichor+ -j ACCEPT; fi
      shell: bash
    - run: npm ci
      shell: bash
