# A tag such as v0.11.0 is tested, built, signed and published as a release.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yaml

  # Runs the code of dependencies, so it may neither sign nor publish.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check that the tag names this version, and take its notes from the changelog
        run: |
          version=$(jq --raw-output .version package.json)
          test "$GITHUB_REF_NAME" = "v$version"
          mkdir dist
          awk -v version="$version" '$1 == "##" { on = $2 == version; next } on' CHANGELOG.md >dist/NOTES.md
          test -s dist/NOTES.md
      - name: Build
        run: |
          sudo apt-get update && sudo apt-get install --yes debian-archive-keyring mmdebstrap rpm
          npx -y bun@1.5.0 install --frozen-lockfile
          npm run build
          ls dist/*.deb dist/*.rpm dist/*-image.tar # the build only warns if a tool is missing
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist

  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: dist
      - name: Sign each file with Sigstore, as built by this workflow
        id: signature
        uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: SHA256SUMS
      - name: Publish
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          BUNDLE: ${{ steps.signature.outputs.bundle-path }}
        run: |
          sha256sum --check SHA256SUMS
          cp "$BUNDLE" isthmus.sigstore.json
          awk '{ print $2 }' SHA256SUMS |
            xargs gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file NOTES.md SHA256SUMS isthmus.sigstore.json
