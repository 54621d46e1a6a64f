# The fields of Velero's resources that helix-infra and its tests use. $HELIX_TEST_DATA/velero/crds replaces them.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: schedules.velero.io }
spec:
  group: velero.io
  names: { kind: Schedule, plural: schedules }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                schedule: { type: string }
                paused: { type: boolean }
                skipImmediately: { type: boolean }
                template:
                  type: object
                  properties:
                    defaultVolumesToFsBackup: { type: boolean }
                    resourcePolicy: { type: object, properties: { kind: { type: string }, name: { type: string } } }
            status:
              type: object
              properties:
                phase: { type: string }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: backupstoragelocations.velero.io }
spec:
  group: velero.io
  names: { kind: BackupStorageLocation, plural: backupstoragelocations }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                provider: { type: string }
                config: { type: object, additionalProperties: { type: string } }
                objectStorage: { type: object, properties: { bucket: { type: string } } }
                default: { type: boolean }
                backupSyncPeriod: { type: string }
                accessMode: { type: string, enum: [ReadOnly, ReadWrite] }
            status:
              type: object
              properties:
                lastSyncedTime: { type: string }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: backups.velero.io }
spec:
  group: velero.io
  names: { kind: Backup, plural: backups }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                defaultVolumesToFsBackup: { type: boolean }
                includedNamespaces: { type: array, items: { type: string } }
                excludedNamespaces: { type: array, items: { type: string } }
                storageLocation: { type: string }
                resourcePolicy: { type: object, properties: { kind: { type: string }, name: { type: string } } }
            status:
              type: object
              properties:
                phase: { type: string }
                startTimestamp: { type: string }
                expiration: { type: string, format: date-time }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: podvolumebackups.velero.io }
spec:
  group: velero.io
  names: { kind: PodVolumeBackup, plural: podvolumebackups }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                pod: { type: object, properties: { namespace: { type: string }, name: { type: string } } }
                volume: { type: string }
                node: { type: string }
                backupStorageLocation: { type: string }
                repoIdentifier: { type: string }
            status:
              type: object
              properties:
                phase: { type: string }
                startTimestamp: { type: string, format: date-time, nullable: true }
                progress: { type: object, properties: { totalBytes: { type: integer, format: int64 } } }
                snapshotID: { type: string }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: restores.velero.io }
spec:
  group: velero.io
  names: { kind: Restore, plural: restores }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                backupName: { type: string }
                includedNamespaces: { type: array, items: { type: string } }
                includedResources: { type: array, items: { type: string } }
                excludedResources: { type: array, items: { type: string } }
                includeClusterResources: { type: boolean }
                restorePVs: { type: boolean }
                resourceModifier: { type: object, properties: { kind: { type: string }, name: { type: string } } }
            status:
              type: object
              properties:
                phase: { type: string }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: podvolumerestores.velero.io }
spec:
  group: velero.io
  names: { kind: PodVolumeRestore, plural: podvolumerestores }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                pod: { type: object, properties: { namespace: { type: string }, name: { type: string } } }
                volume: { type: string }
                snapshotID: { type: string }
                sourceNamespace: { type: string }
                backupStorageLocation: { type: string }
                repoIdentifier: { type: string }
            status:
              type: object
              properties:
                phase: { type: string }
