# Publishes the manual, the rustdoc, the whole guarantee matrix and the trace pages on GitHub Pages.
# In the repository's settings, the source of Pages must be "GitHub Actions".
# A pull request that changes these steps builds the site, but does not publish it.
name: site
on:
  push: { branches: [main] }
  pull_request: { paths: [.github/workflows/site.yml, ".ci/site/**"] }
  workflow_dispatch:
permissions: { contents: read }
concurrency: site-${{ github.ref }}
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: cargo install --locked mdbook@0.5.2
      - run: .ci/site/build
      - uses: actions/upload-pages-artifact@v5
        with: { path: target/site }
  publish:
    needs: build
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-latest
    permissions: { pages: write, id-token: write }
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v5
