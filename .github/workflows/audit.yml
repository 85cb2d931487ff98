# Audits the dependencies with cargo-deny, as deny.toml says: their advisories, licenses and sources.
# It also runs each week, because an advisory needs no change here. The workspaces in sim-tests are
# left out: they depend on releases with known bugs on purpose, and no user builds them.
name: audit
on:
  push: { paths: [Cargo.lock, deny.toml, .github/workflows/audit.yml] }
  pull_request: { paths: [Cargo.lock, deny.toml, .github/workflows/audit.yml] }
  schedule: [{ cron: "43 4 * * 1" }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  audit:
    runs-on: ubuntu-latest
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v7
      - run: cargo install --locked cargo-deny@0.22.3
      - run: cargo deny --locked check
