# Runs each part of .ci/nightly in a job of its own: the slowest tests, and the reports, which it
# publishes as the artifact `reports`. No push waits for this, and a pull request runs it only if it
# changes these steps.
name: reports
on:
  schedule: [{ cron: "17 3 * * *" }]
  pull_request: { paths: [.github/workflows/reports.yml, .ci/nightly, .ci/common] }
  workflow_dispatch:
permissions: { contents: read }
jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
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
    container:
      image: rust:1.100-bookworm
      # One part mounts image files.
      options: ${{ matrix.part == 'file_systems' && '--privileged --volume /dev:/dev' || '' }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version-file: .ci/web/package.json }
      - if: contains(fromJSON('["databases", "crashes", "replication_held_out"]'), matrix.part)
        uses: mamba-org/setup-micromamba@v3
      - run: .ci/nightly ${{ matrix.part }}
      - uses: actions/upload-artifact@v7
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
      - uses: actions/upload-artifact/merge@v7
        with: { name: reports, pattern: reports-*, delete-merged: true }
