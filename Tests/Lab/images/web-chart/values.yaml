# The API rejects a negative number, which leaves a failed release.
replicas: 1
# Whether the release has a PersistentVolumeClaim, which an uninstall deletes.
claim: false
