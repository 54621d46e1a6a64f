# The k3s cluster that runs on the hosts in hosts.yaml.
cluster: helix

k3s:
  version: v1.29.4+k3s1
  servers: master                 # host patterns in hosts.yaml
  agents: worker
  endpoint: { address: 10.77.0.9 }   # a virtual IP for the API: an unused address in the servers' network
  token: { secret: k3s-token }    # the name of a secret, never its value
  config:                         # every node's config.yaml
    kubelet-arg:
      - image-gc-high-threshold=55
      - image-gc-low-threshold=50
  server-config:
    disable: [traefik, servicelb]
    secrets-encryption: true
    etcd-snapshot-schedule-cron: "0 */6 * * *"
    # "task setup:clouds" uncomments these lines. The bucket and region must match aws.yaml.
    # etcd-s3: true
    # etcd-s3-bucket: helix-example-etcd
    # etcd-s3-region: eu-central-1
    # etcd-s3-folder: home
    # etcd-s3-access-key: { secret: s3-access-key }
    # etcd-s3-secret-key: { secret: s3-secret-key }

kubeconfig: .helix-infra/kubeconfig

secrets:                          # "task setup" creates both files
  files: [secrets/cluster.sops.yaml]
  identity: .age.key
  bootstrap: { namespace: flux-system, name: sops-age }   # the Secret from which Flux reads the key

manifests:
  # Uncomment a phase to install it; see docs/guides/platform.md. Removing a phase uninstalls it, and can delete its data.
  phases:
    # - { name: network, files: [playbooks/platform/network] }   # Cilium: only for a cluster created without flannel
    # - { name: base, files: [playbooks/platform/base] }
    # - name: core-monitoring
    #   files: [playbooks/platform/core-monitoring]
    #   timeout: 20m
    #   ready:
    #     # All targets are up, Alertmanager receives alerts, Grafana is healthy, and Loki has logs.
    #     - get: /api/v1/namespaces/monitoring/services/kube-prometheus-stack-prometheus:9090/proxy/api/v1/query?query=count(up)==count(up==1)
    #       has: '"value"'
    #     - get: /api/v1/namespaces/monitoring/services/kube-prometheus-stack-alertmanager:9093/proxy/api/v2/alerts?filter=alertname%3DWatchdog
    #       has: Watchdog
    #     - { get: /api/v1/namespaces/monitoring/services/kube-prometheus-stack-grafana:80/proxy/api/health, has: '"ok"' }
    #     - { get: /api/v1/namespaces/monitoring/services/loki:3100/proxy/loki/api/v1/label/namespace/values, has: kube-system }
    # - name: deep-telemetry   # requires core-monitoring
    #   files: [playbooks/platform/deep-telemetry]
    #   ready:
    #     # Tempo and Pyroscope are ready, and request metrics exist.
    #     - { get: /api/v1/namespaces/monitoring/services/tempo:3100/proxy/ready, has: ready }
    #     - { get: /api/v1/namespaces/monitoring/services/pyroscope:4040/proxy/ready, has: ready }
    #     - get: /api/v1/namespaces/monitoring/services/kube-prometheus-stack-prometheus:9090/proxy/api/v1/query?query=count(http_server_request_duration_seconds_count)%3E0
    #       has: '"value"'
    # - name: operational-readiness
    #   files: [playbooks/platform/operational-readiness]
    #   ready:
    #     - { get: "/api/v1/namespaces/echo/services/echo-server:80/proxy/?echo_body=it-works", has: it-works }
    # - { name: storage-and-data, files: [playbooks/platform/storage-and-data], timeout: 20m }
    # - { name: rabbitmq, files: [playbooks/platform/rabbitmq] }
    # - { name: edge-and-mesh, files: [playbooks/platform/edge-and-mesh] }   # requires core-monitoring
    # - { name: cloudflare, files: [playbooks/platform/cloudflare, manifests/cloudflare.sops.yaml] }   # requires edge-and-mesh
    # - { name: security, files: [playbooks/platform/security] }
    # - { name: operations, files: [playbooks/platform/operations] }   # requires deep-telemetry
    # - { name: mimir, files: [playbooks/platform/mimir, manifests/mimir.sops.yaml] }
    # - { name: flagsmith, files: [playbooks/platform/flagsmith, manifests/flagsmith.sops.yaml] }
    # - name: backup
    #   files: [playbooks/platform/backup, manifests/velero.sops.yaml]
    #   ready:
    #     # Velero can access both buckets.
    #     - { get: /apis/velero.io/v1/namespaces/velero/backupstoragelocations/s3, has: '"Available"' }
    #     - { get: /apis/velero.io/v1/namespaces/velero/backupstoragelocations/on-premises, has: '"Available"' }
    # - name: backup-schedules   # requires backup
    #   files: [playbooks/manifests/velero-schedules.yaml, playbooks/platform/backup-schedules]
    - { name: apps, files: [manifests] }

upgrade:
  strategy: controller            # system-upgrade Plans; "ssh" also rolls back a node whose upgrade fails
  plans:
    servers: { concurrency: 1 }
    agents: { concurrency: 2, drain: { timeout: 300s } }
