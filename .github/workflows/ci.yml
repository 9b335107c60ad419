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
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npm run lint
      - run: npm run lint:workflows
      - run: npm run format:check
      - run: npm run typecheck
      - run: npm run tidy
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
        node: ['20', '22', '24', '26']
        command:
          - .ci/install-programs && npm test
          - .ci/install-programs && npm run test:ci
          - npm run check:app -- --git npm
    uses: ./.github/workflows/debian.yml
    with:
      node: ${{ matrix.node }}
      command: ${{ matrix.command }}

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
      - run: npm test
      - run: npm run check:app -- --git npm
        if: ${{ !cancelled() }}
