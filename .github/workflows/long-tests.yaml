# Runs each group of Tests/Support/Runner/long-groups.txt, for the nightly and release workflows.
name: long-tests
on:
  workflow_call:
permissions: { contents: read }

jobs:
  test:
    name: ${{ matrix.group }}
    strategy:
      fail-fast: false
      matrix:
        group:
          - input
          - ssh
          - cluster
          - kubernetes
          - aws
          - aws-readiness
          - tools
          - commands
          - hosts
          - provisioning
          - pools-behind-nat
          - adoption
          - upgrades
          - upgrades-components
          - upgrade-rollbacks
          - maintenance
          - rollbacks
          - rollbacks-workloads
          - secrets
          - recovery
          - safe-defaults
          - current-k3s
          - manual
          - released
          - released-0.2
          - released-0.3
          - outages
          - failover
          - failover-applications
          - failover-volumes
          - failover-eks
          - failover-rehearsal
    uses: ./.github/workflows/run-tests.yaml
    with:
      option: --long ${{ matrix.group }}
