# docs/internals/releasing.md describes the variables and the secret.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  OTTLA_IMAGE: ${{ vars.OTTLA_IMAGE }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/in-debian scripts/release
      - run: scripts/publish --dry-run "$GITHUB_REF_NAME"
      - run: .ci/in-debian env OTTLA_DIST=dist scripts/test release testkit
      - run: .ci/in-debian .ci/run
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: dist
          path: dist
      - run: scripts/publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
          OTTLA_CHARTS: ${{ vars.OTTLA_CHARTS }}
          OTTLA_REGISTRY_USER: ${{ vars.OTTLA_REGISTRY_USER }}
          OTTLA_REGISTRY_PASSWORD: ${{ secrets.OTTLA_REGISTRY_PASSWORD }}
