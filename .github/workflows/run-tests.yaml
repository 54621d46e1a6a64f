# Runs scripts/test for the other workflows.
name: run-tests
on:
  workflow_call:
    inputs:
      option: { type: string, default: "" }
      k3s: { type: string, default: "" }
      minutes: { type: number, default: 90 }
permissions: { contents: read }

jobs:
  test:
    # The lab needs root on a virtual machine, so the job cannot use Swift's container image.
    runs-on: ubuntu-24.04
    env:
      # Also in release.yaml.
      SWIFT_VERSION: 6.3.1
      LAB_K3S_VERSION: ${{ inputs.k3s }}
    steps:
      - uses: actions/checkout@v6
        # The `released` groups build earlier commits.
        with: { fetch-depth: 0 }
      - name: Install Swift
        run: |
          release=swift-$SWIFT_VERSION-RELEASE
          curl -fsSL "https://download.swift.org/${release,,}/ubuntu2404/$release/$release-ubuntu24.04.tar.gz" |
            sudo tar -xz -C /opt
          echo "/opt/$release-ubuntu24.04/usr/bin" >> "$GITHUB_PATH"
      - name: Run the tests
        timeout-minutes: ${{ inputs.minutes }}
        # An explicit shell enables pipefail.
        shell: bash
        run: sudo --preserve-env=CI,LAB_K3S_VERSION env "PATH=$PATH" scripts/test ${{ inputs.option }} 2>&1 | tee test.log
      - if: always()
        uses: actions/upload-artifact@v5
        with:
          name: logs${{ inputs.option }}${{ inputs.k3s }}-${{ github.run_attempt }}
          path: |
            test.log
            .build/test-results
          include-hidden-files: true
