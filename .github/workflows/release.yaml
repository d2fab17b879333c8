# UNTRIED: this passes actionlint, and has never run. See docs/contributing/release.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - name: The tag is the version of the chart and of the crates
        run: |
          version=${GITHUB_REF_NAME#v}
          if ! grep -qxF "version: $version" charts/entente/Chart.yaml || ! grep -qxF "version = \"$version\"" Cargo.toml; then
            echo "::error::Set the version $version in Chart.yaml and Cargo.toml, and tag again"
            exit 1
          fi

  plugin:
    needs: version
    strategy:
      matrix:
        include:
          # With musl, it runs on every distribution.
          - {name: linux-amd64, runner: ubuntu-24.04, target: x86_64-unknown-linux-musl}
          - {name: linux-arm64, runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-musl}
          - {name: darwin-amd64, runner: macos-15, target: x86_64-apple-darwin}
          - {name: darwin-arm64, runner: macos-15, target: aarch64-apple-darwin}
          - {name: windows-amd64, runner: windows-2025, target: x86_64-pc-windows-msvc, suffix: .exe}
    runs-on: ${{ matrix.runner }}
    env:
      NAME: ${{ matrix.name }}
      TRIPLE: ${{ matrix.target }}
      SUFFIX: ${{ matrix.suffix }}
    steps:
      # The plugin has documents compiled in, which must be the same on Windows.
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - if: runner.os == 'Linux'
        run: |
          sudo apt-get update
          sudo apt-get install -y musl-tools
          echo TARGET_CC=musl-gcc >>"$GITHUB_ENV"
      - run: |
          rustup toolchain install --no-self-update
          rustup target add "$TRIPLE"
          cargo build --release --locked --target "$TRIPLE" -p kubectl-entente --bin kubectl-entente
          tar czf "kubectl-entente-$NAME.tar.gz" LICENSE -C "target/$TRIPLE/release" "kubectl-entente$SUFFIX"
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.name }}
          path: kubectl-entente-*.tar.gz

  publish:
    # A version cannot be published twice, so everything else has to have worked.
    needs: plugin
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: |
          sudo apt-get update
          sudo apt-get install -y qemu-user-static skopeo
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: |
          export BUILDER_ID=$GITHUB_SERVER_URL/$GITHUB_WORKFLOW_REF
          make publish REGISTRY="ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" PLATFORMS=linux/amd64,linux/arm64
          tar czf target/publish/examples.tar.gz -C target/publish examples
      - uses: actions/upload-artifact@v6
        with:
          name: published
          path: target/publish/*.*

  draft:
    needs: publish
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with: {merge-multiple: true}
      - run: |
          sha256sum -- *.* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag \
            --notes "[Changes]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)" ./*
        env:
          GH_TOKEN: ${{ github.token }}
