# The release tier, each package manager, and the installation from git on each system.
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
      command: npm run test:release

  package-managers:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm run build
      - run: npm run check:app -- npm yarn pnpm
      - run: npm run check:app -- --git npm yarn
        if: ${{ !cancelled() }}

  other-systems:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    defaults:
      run:
        # PowerShell would remove the `--` from the arguments of npm.
        shell: bash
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
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: ./
      - run: zkl put /greeting hello
      - run: zkl cluster kill leader
      - run: zkl get /greeting
