name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions: { contents: read }

jobs:
  test:
    name: ${{ matrix.option }} ${{ matrix.k3s }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        include:
          - option: --long
          - option: --package
          # The default version, which includes the upgrade test.
          - option: --real-k3s
          # The oldest and the newest supported k3s version.
          - { option: --real-k3s, k3s: v1.28.4+k3s2 }
          - { option: --real-k3s, k3s: v1.37.2+k3s1 }
    env:
      LAB_K3S_VERSION: ${{ matrix.k3s }}
    steps:
      - uses: actions/checkout@v6
      - run: sudo --preserve-env=CI,LAB_K3S_VERSION env "PATH=$PATH" scripts/test ${{ matrix.option }}
