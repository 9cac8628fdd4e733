name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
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
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/run

  # Two parts of the nightly tier. In .ci/run, no real cluster has more than one etcd member.
  extended:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    env:
      ICHOR_CACHE: /var/tmp/ichor
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/real-components
        with:
          cache: ci
      - run: npm exec -c 'vitest run test/simulation/extended'
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/install
      - run: sudo --preserve-env env "PATH=$PATH" npm run tools
      - run: sudo --preserve-env env "PATH=$PATH" npm exec -c 'vitest run test/e2e/own-leak-response.test.ts'

  build:
    runs-on: ubuntu-24.04
    container: node:26-bookworm
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - name: Check that the tag matches package.json
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm ci --ignore-scripts
      - run: >-
          npm run release -- --out release
          --image "ghcr.io/${GITHUB_REPOSITORY,,}" --home "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: release
          compression-level: 0

  # The only job that can write. It runs no code from the repository or its dependencies.
  publish:
    needs: [test, extended, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - name: Push the image and the chart
        id: push
        env:
          TOKEN: ${{ github.token }}
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}" version="${GITHUB_REF_NAME#v}"
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          skopeo copy --all --preserve-digests --digestfile "$RUNNER_TEMP/digest" \
            "oci-archive:ichor-$version-image.tar" "docker://$image:$version"
          helm push "ichor-chart-$version.tgz" "oci://$image/charts"
          printf 'image=%s\ndigest=%s\n' "$image" "$(cat "$RUNNER_TEMP/digest")" >> "$GITHUB_OUTPUT"
      # A private repository can store attestations only on GitHub Enterprise Cloud.
      - uses: actions/attest-build-provenance@v3
        continue-on-error: ${{ github.event.repository.private }}
        with:
          subject-name: ${{ steps.push.outputs.image }}
          subject-digest: ${{ steps.push.outputs.digest }}
      - uses: actions/attest-build-provenance@v3
        continue-on-error: ${{ github.event.repository.private }}
        with:
          subject-checksums: SHA256SUMS
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" ./* --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes
