# New seeds, and the faults of real processes.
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
      name: nightly
      command: npm run test:nightly
