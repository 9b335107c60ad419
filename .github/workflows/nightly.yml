# What takes too long for every push: the nightly tier, and all tests and package managers on each
# version of Node.js.
name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    uses: ./.github/workflows/debian.yml
    with:
      node: '26'
      command: npm run test:nightly

  matrix:
    strategy:
      fail-fast: false
      matrix:
        node: ['20', '22', '24', '26']
    uses: ./.github/workflows/debian.yml
    with:
      node: ${{ matrix.node }}
      command: .ci/install-programs nightly && npm run test:matrix -- ${{ matrix.node }}
