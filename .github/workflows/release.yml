# Publishes all packages when a version tag is pushed (`npm run release -- 0.3.0` makes it).
# Publishing is by npm's trusted publishers: each package names this workflow, and no token is kept anywhere.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    environment: npm
    permissions:
      contents: read
      # Signs the statement of where and from what the packages were built.
      id-token: write
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - name: All tiers of tests
        run: .ci/as-root .ci/run && .ci/as-root .ci/run nightly
      - name: The tag is the version
        run: test "v$(node -p "require('./packages/protocol/package.json').version")" = "$GITHUB_REF_NAME"
      - name: Name the repository, which provenance is checked against
        run: node tools/set-repository.mjs "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      # npm refuses a prerelease, such as 0.3.0-rc.1, without a dist-tag. Other versions get no
      # --tag, so that npm still refuses to make an older version the latest.
      - run: npm run publish:all -- --access public --provenance $([[ $GITHUB_REF_NAME != *-* ]] || echo --tag next)
