# Tests every change, runs the slices of .ci/long nightly, and builds packages from a tag. See docs/internals/releasing.md.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      # Debian 12 has PostgreSQL 15, with which the tests compare Sextant.
      image: rust:1.95-bookworm
      # The tests use io_uring, network namespaces and loop devices, and need an init that reaps killed processes.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The exports are compared with those of the last release.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt
      - run: .ci/run

  slices:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # Two slices boot containers of their own, and one of them needs cgroup v1. The release checklist covers them.
      - id: list
        run: echo "names=$(.ci/long list | grep -vxE 'systemd|kubernetes' | jq -Rsc 'split("\n")[:-1]')" >> "$GITHUB_OUTPUT"

  slice:
    needs: slices
    strategy:
      fail-fast: false
      matrix:
        name: ${{ fromJSON(needs.slices.outputs.names) }}
    runs-on: ubuntu-24.04
    # A slice has 30 minutes, and its builds have the rest.
    timeout-minutes: 180
    container:
      image: rust:1.95-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The slice side-by-side builds the last release.
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - name: Prepare the container
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt
          # The tests look for their clients below the target folder in which they were installed.
          export CARGO_TARGET_DIR=$GITHUB_WORKSPACE/target
          echo "CARGO_TARGET_DIR=$CARGO_TARGET_DIR" >> "$GITHUB_ENV"
          .ci/run --install
          DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends fio pgbouncer sysbench
          python3 -m venv "$RUNNER_TEMP/moto"
          "$RUNNER_TEMP/moto/bin/pip" install --quiet 'moto[server]' duckdb-cli
          ln -s "$RUNNER_TEMP"/moto/bin/{moto_server,duckdb} /usr/local/bin/
      # The migration slices install PostgreSQL 18 with it.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/long "$SLICE"
        env:
          SLICE: ${{ matrix.name }}

  dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          rust-version: "1.95.0"
          arguments: --locked --all-features
          command: check

  package:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    # The packages run on any system whose glibc is at least as new as this image's.
    container:
      image: rust:1.95-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: deploy/package dist
      - name: Check that the installed package has the tag's version and serves psql
        run: |
          apt-get update -qq
          DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends ./dist/*.deb postgresql-client
          cd "$(mktemp -d)"
          diff <(echo "${GITHUB_REF_NAME#v}") <(sextant --version | cut -d ' ' -f 2)
          sextant dev --detach
          psql postgresql://postgres@127.0.0.1:5440/postgres -c 'create table t as select 1 as n'
          sextant dev stop
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: dist/
          if-no-files-found: error

  release:
    needs: [test, dependencies, package]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          merge-multiple: true
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum sextant* > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Sextant ${GITHUB_REF_NAME#v}" \
            --notes "See CHANGELOG.md, and read docs/operations/upgrades.md before you upgrade." sextant* SHA256SUMS
