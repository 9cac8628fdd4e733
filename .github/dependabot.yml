version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # Ichor handles cluster keys, so a new release first gets a week in which others may find it to be malicious.
    cooldown:
      default-days: 7
    groups:
      # These change generated files, so their pull request needs `npm run generate`. The first group that matches wins.
      generators:
        patterns: ["@bufbuild/*", ts-proto]
      minor:
        update-types: [minor, patch]
    ignore:
      # The major version of Node.js that Ichor ships is changed by hand, on all platforms at once.
      - dependency-name: "node-*-arm64"
        update-types: ["version-update:semver-major"]
      - dependency-name: "node-*-x64"
        update-types: ["version-update:semver-major"]
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/*]
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
