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
    uses: ./.github/workflows/run-tests.yaml
