# Builds `seedbed` and `cargo-seedbed` for Linux and macOS, and attaches them to a tag's release.
# A pull request that changes these steps runs them, but publishes nothing.
name: release
on:
  push: { tags: ["v*"] }
  pull_request: { paths: [.github/workflows/release.yml, .ci/release/archive] }
permissions: { contents: read }
jobs:
  build:
    strategy:
      matrix:
        include:
          # The program needs the glibc of its build. The container's is older than the runner's.
          - os: ubuntu-24.04
            container: rust:1.100-bookworm
            target: x86_64-unknown-linux-gnu
          - os: ubuntu-24.04-arm
            container: rust:1.100-bookworm
            target: aarch64-unknown-linux-gnu
          - { os: macos-latest, target: aarch64-apple-darwin }
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal --target "$TARGET"
      - run: >-
          cargo +1.100 build --locked --release --target "$TARGET"
          -p models --bin seedbed -p cargo-seedbed --example cargo-seedbed
      - name: Every scenario has its expected verdict
        run: |
          "target/$TARGET/release/seedbed"
      - name: The command `cargo seedbed` starts
        run: |
          "target/$TARGET/release/examples/cargo-seedbed" --version
      - run: .ci/release/archive "target/$TARGET/release" "$TARGET" .
      - name: The tag is the version, where `cargo binstall` looks for the archive
        if: github.ref_type == 'tag'
        run: ls "seedbed-$GITHUB_REF_NAME-$TARGET.tar.gz"
      - uses: actions/upload-artifact@v7
        with: { name: "${{ matrix.target }}", path: "seedbed-*.tar.gz*" }
  publish:
    needs: build
    if: github.ref_type == 'tag'
    runs-on: ubuntu-latest
    permissions: { contents: write }
    steps:
      - uses: actions/download-artifact@v8
        with: { merge-multiple: true }
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md." seedbed-*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
