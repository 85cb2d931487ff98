# Runs each part of .ci/nightly in a job of its own: the slowest tests, and the reports, which it
# publishes as the artifact `reports`. No push waits for this.
name: reports
on:
  schedule: [{ cron: "17 3 * * *" }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: echo "parts=$(.ci/nightly --list | jq --raw-input . | jq --slurp --compact-output .)" >>"$GITHUB_OUTPUT"
  nightly:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-latest
    # Debian has packages of the servers that the tests need, which .ci/nightly installs.
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v4
      - if: matrix.part == 'databases' || matrix.part == 'crashes'
        uses: mamba-org/setup-micromamba@v2
      - run: .ci/nightly ${{ matrix.part }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: reports-${{ matrix.part }}
          path: target/reports
          if-no-files-found: ignore
  publish:
    needs: nightly
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/upload-artifact/merge@v4
        with: { name: reports, pattern: reports-*, delete-merged: true }
