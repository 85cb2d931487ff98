# Writes all reports, and publishes them as the artifact `reports`. It also runs the slowest tests.
# No push waits for this.
name: reports
on:
  schedule: [{ cron: "17 3 * * *" }]
  workflow_dispatch:
permissions: { contents: read }
jobs:
  reports:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: for command in run reduce cover shrink; do cargo run --locked --release -- $command --out target/reports; done
      - uses: actions/upload-artifact@v4
        if: always()
        with: { name: reports, path: target/reports }
      - name: The committed tables are current
        # Chance decides between the signs ● and ◎.
        run: |
          diff <(sed 's/◎/●/g' reports/guarantees.md) <(sed 's/◎/●/g' target/reports/guarantees.md)
          diff reports/reduction.md target/reports/reduction.md
  nightly-tests:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: sudo apt-get update
      - run: >-
          sudo apt-get install -y --no-install-recommends etcd-server memcached redis-server zookeeper
          python3-etcd3 python3-kazoo python3-pymemcache python3-redis
      - run: cargo test --locked --tests -- --ignored nightly
      - run: cargo test --locked --package mutants
      # A user's first build has none of the features.
      - run: cargo check --locked --package quickstart --examples
