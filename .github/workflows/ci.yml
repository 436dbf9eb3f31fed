# This workflow has not run on GitHub yet. `.ci/run` checks it with actionlint.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # The `rust-version` of Cargo.toml. A later clippy has more lints, and warnings are errors.
  RUSTUP_TOOLCHAIN: "1.100"
  CARGO_INCREMENTAL: "0"

jobs:
  linux:
    # It offers Redis 7.0, whose replies are the reference.
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
          # The programs of the last release are tested from the history.
          fetch-depth: 0
      - run: >-
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
          --no-self-update
      # `.ci/run` installs its tools with micromamba.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - name: Allow the user namespaces that tests create
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Fetch the advisories, which `.ci/run` then checks
        run: |
          micromamba create --quiet --yes --override-channels --channel conda-forge \
            --prefix "$RUNNER_TEMP/deny" cargo-deny=0.19
          "$RUNNER_TEMP/deny/bin/cargo-deny" --locked fetch
      - run: .ci/run

  test:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - run: rustup toolchain install ${{ env.RUSTUP_TOOLCHAIN }} --profile minimal --no-self-update
      - run: cargo test-all --locked --no-fail-fast
      - run: cargo test-all --locked --no-fail-fast --test transcripts --test tools --test rules

  release:
    if: github.ref_type == 'tag'
    # Add `test` once it has passed on both systems. The files of a release are for Linux.
    needs: [linux]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - name: Check that the tag names the version
        run: grep --fixed-strings --line-regexp "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Build on Debian 12, whose glibc is older than the runner's
        run: |
          docker run --rm --volume "$PWD:/source" --workdir /source \
            --env "SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)" \
            "rust:$RUSTUP_TOOLCHAIN-bookworm" \
            sh -ec 'apt-get update
              apt-get install --yes --no-install-recommends build-essential debhelper help2man
              .ci/package'
      - name: Install the package, and run the demo
        run: |
          sudo apt-get install --yes ./target/dist/*.deb
          diskeyval demo
      - name: Attach the archive and the package to the tag
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release view "$GITHUB_REF_NAME" ||
            gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md."
          gh release upload "$GITHUB_REF_NAME" --clobber target/dist/*
