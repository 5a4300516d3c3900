name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install Rust
        id: rust
        run: |
          rustup update stable --no-self-update
          echo "version=$(rustc --version | cut -d ' ' -f 2)" >>"$GITHUB_OUTPUT"
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/dancu
            ~/.cargo/registry
          key: ci-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.lock') }}
      - run: .ci/run
        env:
          # Incremental state would fill the runner's disk and the cache.
          CARGO_INCREMENTAL: 0
