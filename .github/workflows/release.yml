# Publishes all packages, the image and the chart when a tag from `npm run release` is pushed.
# Publishing is by npm's trusted publishers: each package names this workflow, and no token is kept anywhere.
name: release

on:
  push:
    # Complete versions only: a moving tag for the action, such as v0, is not a release.
    tags: ['v[0-9]+.[0-9]+.[0-9]+', 'v[0-9]+.[0-9]+.[0-9]+-*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/debian.yml
    with:
      name: release
      command: .ci/run && .ci/run nightly && .ci/run release

  # A job of its own, so that nothing that the tests leave behind is published or in the way.
  publish:
    needs: test
    runs-on: ubuntu-latest
    timeout-minutes: 20
    environment: npm
    permissions:
      contents: read
      # Signs the statement of where and from what the packages were built.
      id-token: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: The tag is the version
        run: test "v$(node -p "require('./packages/protocol/package.json').version")" = "$GITHUB_REF_NAME"
      - run: npm ci
      - run: npm run build
      - name: Name the repository, which provenance is checked against
        run: node tools/set-repository.mjs "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      # npm refuses a prerelease, such as 0.14.0-rc.1, without a dist-tag. Other versions get no
      # --tag, so that npm still refuses to make an older version the latest.
      - run: npm run publish:all -- --access public $([[ $GITHUB_REF_NAME != *-* ]] || echo --tag next)

  image:
    needs: publish
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: deploy/pack.sh
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      # The Dockerfile has no RUN step, so the other architecture needs no emulator.
      - run: |
          docker buildx create --use
          docker buildx build --push --platform linux/amd64,linux/arm64 \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --tag "ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}" deploy/image

  # The runner has Helm installed.
  chart:
    needs: image
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
      - name: Package the chart, with this release's image and sources as its defaults
        run: |
          cat >>deploy/helm/zkl/Chart.yaml <<END
          annotations:
            image: ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}
            sources: https://github.com/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME
          END
          helm package deploy/helm/zkl
      - run: helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: helm push "zkl-${GITHUB_REF_NAME#v}.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
