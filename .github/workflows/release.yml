# Publishes the version of a tag. docs/internals/releasing.md describes the setup. Each step skips what is published
# already, so a failed run can be repeated. Jobs that can publish install no npm dependency on their runner.
name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

# The name must differ from the group of ci.yml, which would otherwise wait for its own caller.
concurrency:
  group: publish-${{ github.ref }}

env:
  REGISTRY: ${{ vars.REGISTRY }}

jobs:
  files:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: actions/setup-python@v6
        with:
          python-version: '3.11'
      - uses: actions/setup-go@v6
        with:
          go-version: '1.26'
          cache: false
      - run: make client-tools
      - run: make release-files ARGS="--registry ${REGISTRY:?set this variable of the repository} --go-module $GO_MODULE --tag $GITHUB_REF_NAME"
        env:
          GO_MODULE: ${{ vars.GO_MODULE || 'tidemark' }}
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: |
            dist/*.tgz
            dist/release
          if-no-files-found: error
          overwrite: true

  test:
    needs: files
    uses: ./.github/workflows/ci.yml

  image:
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker login "${REGISTRY%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: tools/release/publish/upload.sh image

  manifest-and-chart:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - run: docker login "${REGISTRY%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: helm registry login "${REGISTRY%%/*}" --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: tools/release/publish/upload.sh manifest
      - run: tools/release/publish/upload.sh chart

  # npm never accepts a version twice, so its packages follow the image and the chart, which can be deleted.
  npm:
    needs: manifest-and-chart
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: npm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - run: |
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NODE_AUTH_TOKEN"
          tools/release/publish/upload.sh npm
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}

  github:
    needs: npm
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - run: tools/release/publish/upload.sh github
        env:
          GH_TOKEN: ${{ github.token }}
