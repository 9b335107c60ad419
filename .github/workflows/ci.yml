# The other package managers, and the installation from git, are tested by weekly.yml.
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
      # `buf breaking` takes the last release from the git history.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run lint
      - run: npm run lint:workflows
      - run: npm run format:check
      - run: npm run typecheck
      - run: npm run typecheck --prefix examples/service
      - run: npm run tidy
      - run: npm run check:unused
      - run: npm ls --all --package-lock-only >/dev/null
      - run: npx nx check-proto protocol
      - run: npm run build -- --skip-nx-cache
      - run: npm run check:pack
      - run: docker compose --file deploy/compose/compose.yaml config --quiet
        env:
          ZKL_PEER_SECRET: only-for-the-validation

  linux:
    strategy:
      fail-fast: false
      matrix:
        mode: [quick+slow, ci]
    uses: ./.github/workflows/debian.yml
    with:
      name: ${{ matrix.mode }}
      command: .ci/install-programs && npx vitest run --mode ${{ matrix.mode }}

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npx vitest run --mode quick+slow
      - run: xargs npx vitest run <tools/testing/portable-tests.txt
        if: ${{ !cancelled() }}
        shell: bash

  action:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: ./
        with:
          size: 3
          zookeeper: true
      - run: zkl put /greeting hello
      - run: zkl cluster kill leader
      - run: zkl get /greeting | grep hello
      - run: zkl cluster restart
      - run: zkl cluster logs 1
