# Builds a tag, and creates a draft release. docs/releasing.md has the procedure.
name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/debian.yml
    with:
      command: .ci/run && .ci/variants

  packages:
    uses: ./.github/workflows/debian.yml
    with:
      command: make vulncheck dist dist-try
      artifact: packages
      files: |
        dist/moldau_*
        dist/moldau-*
        dist/SHA256SUMS

  # Only this job may write, and it runs no code from the repository.
  draft:
    needs: [ci, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          source=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME
          prerelease=false
          [[ $GITHUB_REF_NAME != *-* ]] || prerelease=true
          gh release create "$GITHUB_REF_NAME" --draft --prerelease="$prerelease" --verify-tag --title "Moldau ${GITHUB_REF_NAME#v}" \
            --notes "Read the [changelog]($source/CHANGELOG.md) and the [upgrade notes]($source/docs/upgrading.md)." \
            moldau_* moldau-* SHA256SUMS
