# A tag such as v0.6.0 creates a draft release with every package and their checksums.
# Nothing is published to a registry.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  sweep:
    uses: ./.github/workflows/sweep.yml

  binary:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 240
    # A build on Debian 12 needs glibc 2.35, but RHEL 9 and Amazon Linux 2023 have 2.34. A build on
    # AlmaLinux 9 needs an x86-64-v2 CPU.
    container: almalinux:8
    steps:
      # Without git, the checkout would have no repository.
      - run: dnf install -y binutils findutils gcc gcc-c++ git-core gzip make python3.11 tar
      - run: ln -s /usr/bin/python3.11 /usr/local/bin/python3
      - uses: dtolnay/rust-toolchain@1.100.1
        with:
          components: llvm-tools
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: deploy/packaging/check-toolchain
      - run: deploy/release --glibc 2.34
      - name: Check that the tag is the binary's version
        run: test "$(target/dist/seatgrid --version)" = "seatgrid ${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.runner }}
          path: |
            target/archive/*.tar.gz
            target/archive/*.whl
            target/archive/*.tgz
          if-no-files-found: error

  libraries:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: micromamba create -qy -p "$PWD/target/helm" -c conda-forge kubernetes-helm
      - run: PATH=$PATH:$PWD/target/helm/bin deploy/release-libraries
      - name: Check that the tag is the version of every package
        run: |
          for file in target/libraries/*; do
            case $file in
              *-"${GITHUB_REF_NAME#v}"[-.]*) ;;
              *) echo "$file is not version $GITHUB_REF_NAME" >&2; exit 1 ;;
            esac
          done
      - uses: actions/upload-artifact@v4
        with:
          name: packages-libraries
          path: target/libraries/*
          if-no-files-found: error

  draft:
    needs: [test, sweep, binary, libraries]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          pattern: packages-*
          merge-multiple: true
      - run: sha256sum seatgrid* >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes seatgrid* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
