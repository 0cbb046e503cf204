# Calls only the project's own scripts, so that every failure can be reproduced in a checkout.
name: check

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: ./start
      - run: ./check --full
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          path: build/logs
