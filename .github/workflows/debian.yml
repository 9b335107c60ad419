# Runs tests as root in Debian 12, for which .ci/install-programs is written. A skipped test fails.
name: debian

on:
  workflow_call:
    inputs:
      name:
        description: The name of the uploaded reports
        type: string
        required: true
      command:
        description: The command that runs the tests
        type: string
        required: true

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    # A release runs all tiers in one job.
    timeout-minutes: 240
    container:
      image: buildpack-deps:bookworm
      # Tests create namespaces, and need a process 1 that reaps orphans.
      options: --privileged --init --shm-size=1g
    env:
      NX_DAEMON: 'false'
      FAIL_ON_SKIP: '1'
    steps:
      # The upgrade tests build the last release from the git history.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Own the files, as git and user namespaces require
        run: chown -R root:root . "$HOME"
      # With it, .ci/install-programs installs Helm, kubectl, Bun and PowerShell.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: npm ci
      - run: ${{ inputs.command }}
      - name: Keep the result and the time of each test
        if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: reports-${{ inputs.name }}
          path: reports/*.json
