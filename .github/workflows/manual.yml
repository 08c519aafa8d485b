# Publishes the manual on GitHub Pages. In the repository's settings, choose "GitHub Actions" as the
# source of Pages, and set the variable CLOUDLET_PUBLISH_MANUAL to true.
name: manual

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions: {}

concurrency: manual

jobs:
  build:
    if: vars.CLOUDLET_PUBLISH_MANUAL == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version: "3.15"
      - run: make docs
      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
        with:
          path: .cloudlet/docs/html

  # A separate job, so that no installed package runs with the right to publish.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0
