name: Set up
description: Installs what .ci/run and .ci/sweep need in the image rust:bookworm.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get -qq update
        apt-get -qq install --no-install-recommends jq python3-venv
        rustup component add clippy rustfmt
