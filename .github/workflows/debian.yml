# Runs one command as root on Debian, where .ci/peers can install the programs that the tests need.
name: Debian

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      artifact:
        description: The name under which the job keeps `files`
        type: string
        default: ''
      files:
        type: string
        default: ''

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    container:
      # The tests of the native simulator fail unless TriedVersions in sim/internal/overlay lists this Go version.
      image: golang:1.27.5-bookworm
      # The tests of direct I/O and Kubernetes cannot run on the container's overlay file system, so /tmp is a volume.
      volumes:
        - /tmp
        - /usr/local/lib/android:/unused/android
        - /usr/local/.ghcup:/unused/haskell
      # Tests mount file systems and create namespaces. --init reaps the orphans of the processes that they kill.
      options: --privileged --init
    defaults:
      run:
        shell: bash
    steps:
      # A runner guarantees only 14 GB of free disk. The heavy peers and the builds of make verify can need more.
      - name: Delete the runner's unused toolchains
        if: contains(inputs.command, 'make verify')
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # tests build the earlier releases
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # The builds of actions/setup-python need a newer C library than the container has.
      - name: Install Python
        run: |
          micromamba create -y -q -p /opt/python --override-channels -c conda-forge "python=$(cat .python-version)"
          mkdir /opt/python/path
          ln -s ../bin/python3 /opt/python/path/python3
          echo /opt/python/path >>"$GITHUB_PATH"
      - name: Prepare the host
        run: |
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update -q
          apt-get install -qy --no-install-recommends iproute2 rpm
      - name: ${{ inputs.command }}
        timeout-minutes: 340 # GitHub cancels a job after 360 minutes, and the logs must be uploaded before that
        env:
          COMMAND: ${{ inputs.command }}
        # Maven ignores HOME, which GitHub changes, and the tests look for its downloads there.
        run: HOME=/root bash -c "$COMMAND"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() && inputs.artifact != '' }}
        with:
          name: ${{ inputs.artifact }}
          path: ${{ inputs.files }}
