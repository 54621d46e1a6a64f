name: release
on:
  push: { tags: ["v*"] }
permissions: { contents: read }

jobs:
  long:
    uses: ./.github/workflows/long-tests.yaml

  test:
    strategy:
      matrix: { option: ["", --package] }
    uses: ./.github/workflows/run-tests.yaml
    with:
      option: ${{ matrix.option }}
      minutes: 345

  package:
    strategy: &architectures
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    # The packages require a C library at least as new as that of the build system.
    container: swift:6.3.1-bookworm
    env:
      # The checkout belongs to the runner's user, and the container runs as root.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v6
      - run: scripts/package
      - uses: actions/upload-artifact@v5
        with:
          name: package-${{ matrix.architecture }}
          path: dist/helix-infra*

  image:
    needs: package
    strategy: *architectures
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v5
        with:
          name: package-${{ matrix.architecture }}
          path: dist
      - run: sudo scripts/image --save
      - uses: actions/upload-artifact@v5
        with:
          name: image-${{ matrix.architecture }}
          path: dist/*-image-*

  release:
    needs: [long, test, image]
    runs-on: ubuntu-24.04
    permissions: { contents: write }
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v5
        with: { pattern: "{package,image}-*", path: dist, merge-multiple: true }
      - run: scripts/release "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
