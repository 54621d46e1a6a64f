# The API rejects a negative number, which leaves a failed release.
replicas: 1
