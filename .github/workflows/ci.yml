name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A new commit cancels the run of the same pull request.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  ci:
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/run

  variants:
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/variants
