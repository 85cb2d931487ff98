# Publishes the manual, the rustdoc, the whole guarantee matrix and the trace pages on GitHub Pages.
# In the repository's settings, the source of Pages must be "GitHub Actions".
name: site
on:
  push: { branches: [main] }
  workflow_dispatch:
permissions: { contents: read }
concurrency: site
jobs:
  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - run: cargo install --locked mdbook@0.5.2
      - run: .ci/site/build
      - uses: actions/upload-pages-artifact@v3
        with: { path: target/site }
  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions: { pages: write, id-token: write }
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v4
