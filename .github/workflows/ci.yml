name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

env:
  NX_DAEMON: 'false'

jobs:
  lint:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 22
          cache: npm
      - run: npm ci
      - run: npm run lint
      - run: npm run lint:workflows
      - run: npm run format:check
      - run: npm run typecheck
      - run: npm run tidy
      - run: npm run check:generated
      - run: npm run buf:lint
      - run: npm run buf:breaking
      - run: npm run build -- --skip-nx-cache
      - run: npm run check:pack

  test:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24]
        script: [test, 'test:ci']
    steps:
      # The upgrade tests build the last release from the git history.
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm ci
      - run: .ci/install-programs
      - run: .ci/as-root npm run ${{ matrix.script }}
