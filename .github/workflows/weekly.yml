# The release tier, the tests and package managers on each version of Node.js, and each version on
# Windows and macOS.
name: weekly

on:
  schedule:
    - cron: '17 4 * * 1'
  workflow_dispatch:

permissions:
  contents: read

env:
  NX_DAEMON: 'false'

jobs:
  release:
    uses: ./.github/workflows/debian.yml
    with:
      name: release
      node: '26'
      command: npm run test:release

  matrix:
    strategy:
      fail-fast: false
      matrix:
        node: ['20', '22', '24', '26']
    uses: ./.github/workflows/debian.yml
    with:
      name: node-${{ matrix.node }}
      node: ${{ matrix.node }}
      command: .ci/install-programs && npm run test:matrix -- ${{ matrix.node }}

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
        node: [20, 22, 24, 26]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    defaults:
      run:
        # PowerShell would remove the `--` from the arguments of npm.
        shell: bash
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: npm ci
      - run: npx vitest run --mode quick+slow
      - run: xargs npx vitest run <tools/testing/portable-tests.txt
        if: ${{ !cancelled() }}
      - run: npm run check:app -- --git npm
        if: ${{ !cancelled() }}

  action:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: ./
      - run: zkl put /greeting hello
      - run: zkl cluster kill leader
      - run: zkl get /greeting
