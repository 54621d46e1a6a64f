name: test
on:
  pull_request:
  push: { branches: [main] }
permissions: { contents: read }
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    # The lab needs root on a virtual machine, so the job uses the runner's Swift instead of a container.
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - run: sudo --preserve-env=CI env "PATH=$PATH" scripts/test
