name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.part }}
    strategy:
      fail-fast: false
      matrix:
        part: [cluster, shop]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The scripts install Debian 12 packages.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --shm-size=1g
    steps:
      - uses: actions/checkout@v5
        with:
          # The compatibility checks read earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: Swatinem/rust-cache@v2
        with:
          workspaces: . -> target/build
      - run: SEATGRID_CACHE=$PWD/target .ci/run --part "$PART"
        env:
          PART: ${{ matrix.part }}
