# Runs all checks for each push, and the tests on the other platforms.
name: ci
on: [push, pull_request]
permissions: { contents: read }
jobs:
  test:
    runs-on: ubuntu-latest
    # Debian has packages of the servers and the browser that the tests need, which .ci/run installs.
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version-file: .ci/web/package.json }
      - run: rustup component add clippy rustfmt
      - run: .ci/run
  platforms:
    strategy:
      fail-fast: false
      matrix: { os: [macos-latest, windows-latest] }
    runs-on: ${{ matrix.os }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal
      - run: cargo +1.100 test --locked --no-fail-fast | tee "$RUNNER_TEMP/test.log"
        shell: bash
      - run: RUSTUP_TOOLCHAIN=1.100 .ci/slow "$RUNNER_TEMP/test.log" --locked
        shell: bash
  arm64:
    strategy:
      fail-fast: false
      # The libraries of Debian 13 use pointer authentication and `clone3`.
      matrix: { debian: [bookworm, trixie] }
    runs-on: ubuntu-24.04-arm
    container: rust:1.100-${{ matrix.debian }}
    steps:
      - uses: actions/checkout@v7
      - run: cargo test --locked --no-fail-fast
  packages:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: .ci/release/install-packages
