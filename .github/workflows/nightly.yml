name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # A full `make verify` can exceed the time limit of a job, so each area has its own job.
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: |
          areas=$(awk '/^[a-z]/ && $1 != "sim" { printf "\"%s\",", $1 }' .ci/suites)
          echo "parts=[\"sim/heavy,sim/race,sim/fuzz,sim/seeds,sim/determinism\",$areas\"other\"]" >>"$GITHUB_OUTPUT"

  verify:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        only: ${{ fromJSON(needs.plan.outputs.parts) }}
    uses: ./.github/workflows/debian.yml
    with:
      command: make verify FULL=1 ONLY=${{ matrix.only }}
      artifact: logs-${{ strategy.job-index }}
      files: out/verify/*.log

  # The step sim/plants searches for each of several hundred bugs, so four jobs share it.
  plants:
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4]
    uses: ./.github/workflows/debian.yml
    with:
      command: make bin/sim && make plants PLANTS="$(bin/sim plants -names | xargs -n1 | sed -n '${{ matrix.part }}~4p' | paste -sd,)"

  check:
    strategy:
      fail-fast: false
      matrix:
        target: [vulncheck, lint-workflows]
    uses: ./.github/workflows/debian.yml
    with:
      command: make ${{ matrix.target }}
