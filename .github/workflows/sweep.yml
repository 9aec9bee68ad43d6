name: Sweep

on:
  schedule:
    - cron: "17 2 * * 1"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "steps=$(.ci/sweep --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  sweep:
    name: ${{ matrix.step }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.steps) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The scripts install Debian 12 packages. The deployment tests create network namespaces.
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
      - run: .ci/sweep "$STEP"
        env:
          STEP: ${{ matrix.step }}
          CARGO_INCREMENTAL: "0"
