name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions: { contents: read }

jobs:
  long:
    uses: ./.github/workflows/long-tests.yaml

  test:
    name: ${{ matrix.option }} ${{ matrix.k3s }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - option: --package
          # The default version, which includes the upgrade test.
          - option: --real-k3s
          # The oldest and the newest supported k3s version.
          - { option: --real-k3s, k3s: v1.28.4+k3s2 }
          - { option: --real-k3s, k3s: v1.37.2+k3s1 }
    uses: ./.github/workflows/run-tests.yaml
    with:
      option: ${{ matrix.option }}
      k3s: ${{ matrix.k3s || '' }}
      minutes: 345
