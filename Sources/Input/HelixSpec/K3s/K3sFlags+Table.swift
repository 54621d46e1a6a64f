extension K3sFlags {
  /// Every flag of `k3s server` and `k3s agent`, sorted by name.
  ///
  /// These are the flags of v1.29.0 (k3s pkg/cli/cmds) and later additions, taken from k3s's pull requests and its
  /// release notes up to `lastPatches` (k3s-io/docs docs/release-notes).
  package static let all: [K3sFlag] = [
    K3sFlag("advertise-address", .text, .servers),
    K3sFlag("advertise-port", .number, .servers),
    K3sFlag(
      "agent-token", .text, .servers, variable: "K3S_AGENT_TOKEN", secret: .always,
      shared: .required, fixed: .tokenRotation),
    K3sFlag(
      "agent-token-file", .text, .servers, variable: "K3S_AGENT_TOKEN_FILE", fixed: .tokenRotation,
      form: .path),
    K3sFlag("airgap-extra-registry", .list, .all),
    K3sFlag("alsologtostderr", .flag, .all),
    K3sFlag("apiserver-bind-address", .text, .servers, accepts: .hostAddress, wasUnknown: true),
    K3sFlag("apiserver-port", .number, .servers, wasUnknown: true),
    K3sFlag("bind-address", .text, .all, accepts: .hostAddress, sinceOnAgents: [11, 6, 2]),
    K3sFlag(
      "cluster-cidr", .list, .servers, default: "10.42.0.0/16", shared: .required, fixed: .rebuild,
      form: .commaList),
    K3sFlag(
      "cluster-dns", .list, .servers, default: "10.43.0.10", shared: .required, fixed: .rebuild,
      form: .commaList),
    K3sFlag(
      "cluster-domain", .text, .servers, default: "cluster.local", shared: .required,
      fixed: .rebuild),
    K3sFlag("cluster-init", .flag, .servers, variable: "K3S_CLUSTER_INIT", refusal: .clusterInit),
    K3sFlag(
      "cluster-reset", .flag, .servers, variable: "K3S_CLUSTER_RESET", refusal: .clusterReset),
    K3sFlag("cluster-reset-restore-path", .text, .servers, form: .path, refusal: .clusterReset),
    K3sFlag(
      "config", .text, .all, alias: "c", variable: "K3S_CONFIG_FILE", default: K3sPaths.config,
      form: .path, refusal: .configFile, changesLayout: true),
    K3sFlag("container-runtime-endpoint", .text, .all),
    K3sFlag(
      "data-dir", .text, .all, alias: "d", variable: "K3S_DATA_DIR",
      default: K3sDataDirectory.standard.path, form: .path, check: .dataDirectory),
    K3sFlag("datastore-cafile", .text, .servers, form: .path, refusal: .externalDatastore),
    K3sFlag("datastore-certfile", .text, .servers, form: .path, refusal: .externalDatastore),
    K3sFlag(
      "datastore-endpoint", .text, .servers, variable: "K3S_DATASTORE_ENDPOINT", secret: .always,
      refusal: .externalDatastore, changesLayout: true),
    K3sFlag("datastore-keyfile", .text, .servers, form: .path, refusal: .externalDatastore),
    K3sFlag("debug", .flag, .all, variable: "K3S_DEBUG"),
    K3sFlag("default-local-storage-path", .text, .servers, form: .path),
    K3sFlag("default-runtime", .text, .all, needs: .containerd),
    K3sFlag("disable", .list, .servers, shared: .required, form: .commaSet, check: .components),
    K3sFlag("disable-agent", .flag, .servers, refusal: .partialServer, changesLayout: true),
    K3sFlag("disable-apiserver", .flag, .servers, refusal: .partialServer, changesLayout: true),
    K3sFlag("disable-apiserver-lb", .flag, .all),
    K3sFlag("disable-cloud-controller", .flag, .servers, shared: .required, fixed: .outage),
    K3sFlag("disable-controller-manager", .flag, .servers, refusal: .partialServer),
    K3sFlag("disable-default-registry-endpoint", .flag, .all),
    K3sFlag("disable-etcd", .flag, .servers, refusal: .partialServer, changesLayout: true),
    K3sFlag("disable-helm-controller", .flag, .servers, shared: .required, fixed: .outage),
    K3sFlag("disable-kube-proxy", .flag, .servers),
    K3sFlag("disable-network-policy", .flag, .servers, shared: .required, fixed: .outage),
    K3sFlag("disable-scheduler", .flag, .servers),
    K3sFlag("docker", .flag, .all),
    K3sFlag(
      "egress-selector-mode", .text, .servers, default: "agent", shared: .required, fixed: .outage,
      accepts: .oneOf(["agent", "cluster", "disabled", "pod"])),
    K3sFlag("embedded-registry", .flag, .servers, shared: .required, fixed: .outage),
    K3sFlag("enable-pprof", .flag, .all, sinceOnAgents: [11, 6, 2]),
    K3sFlag("etcd-arg", .list, .servers, secret: .sometimes, check: .arguments),
    K3sFlag("etcd-disable-snapshots", .flag, .servers),
    K3sFlag("etcd-expose-metrics", .flag, .servers),
    K3sFlag("etcd-s3", .flag, .servers, shared: .ifEqual),
    K3sFlag(
      "etcd-s3-access-key", .text, .servers, variable: "AWS_ACCESS_KEY_ID", secret: .always,
      needs: .s3),
    K3sFlag("etcd-s3-bucket", .text, .servers, shared: .ifEqual, needs: .s3),
    K3sFlag(
      "etcd-s3-bucket-lookup-type", .text, .servers, needs: .s3, since: [nil, nil, 13, 9, 5, 1]),
    K3sFlag("etcd-s3-config-secret", .text, .servers, needs: .s3, since: [12, 7, 3]),
    K3sFlag("etcd-s3-endpoint", .text, .servers, shared: .ifEqual, needs: .s3),
    K3sFlag("etcd-s3-endpoint-ca", .text, .servers, form: .path, needs: .s3),
    K3sFlag("etcd-s3-folder", .text, .servers, shared: .ifEqual, needs: .s3),
    K3sFlag("etcd-s3-insecure", .flag, .servers, needs: .s3),
    K3sFlag("etcd-s3-proxy", .text, .servers, secret: .sometimes, needs: .s3, since: [12, 7, 3]),
    K3sFlag("etcd-s3-region", .text, .servers, shared: .ifEqual, needs: .s3),
    K3sFlag("etcd-s3-retention", .number, .servers, needs: .s3, since: [nil, nil, nil, 12, 8, 4]),
    K3sFlag(
      "etcd-s3-secret-key", .text, .servers, variable: "AWS_SECRET_ACCESS_KEY", secret: .always,
      needs: .s3),
    K3sFlag(
      "etcd-s3-session-token", .text, .servers, variable: "AWS_SESSION_TOKEN", secret: .always,
      needs: .s3,
      since: [nil, 14, 10, 6, 2]),
    K3sFlag("etcd-s3-skip-ssl-verify", .flag, .servers, needs: .s3),
    K3sFlag("etcd-s3-timeout", .text, .servers, accepts: .duration, needs: .s3),
    K3sFlag("etcd-snapshot-compress", .flag, .servers),
    K3sFlag("etcd-snapshot-dir", .text, .servers, form: .path),
    K3sFlag("etcd-snapshot-name", .text, .servers),
    K3sFlag(
      "etcd-snapshot-reconcile-interval", .text, .servers, accepts: .duration,
      since: [nil, 15, 11, 7, 3]),
    K3sFlag(
      "etcd-snapshot-restrictions", .list, .servers, form: .commaSet, wasUnknown: true,
      since: [nil, nil, nil, nil, nil, nil, 13, 10, 6, 2]),
    K3sFlag("etcd-snapshot-retention", .number, .servers),
    K3sFlag(
      "etcd-snapshot-schedule-cron", .text, .servers, needs: .scheduledSnapshots),
    K3sFlag(
      "flannel-backend", .text, .servers, default: "vxlan", shared: .required,
      fixed: .networkMigration, check: .flannelBackend),
    K3sFlag("flannel-cni-conf", .text, .all, form: .path, needs: .flannel),
    K3sFlag("flannel-conf", .text, .all, form: .path, needs: .flannel),
    K3sFlag(
      "flannel-external-ip", .flag, .servers, shared: .required, fixed: .outage, needs: .flannel),
    K3sFlag("flannel-iface", .text, .all, accepts: .hostInterface),
    K3sFlag(
      "flannel-ipv6-masq", .flag, .servers, shared: .required, fixed: .outage, needs: .flannel),
    K3sFlag(
      "helm-controller-arg", .list, .servers, secret: .sometimes, check: .arguments,
      needs: .helmController,
      since: [nil, nil, nil, nil, nil, 13, 10, 7, 3]),
    K3sFlag("helm-job-image", .text, .servers, needs: .helmController),
    K3sFlag(
      "https-listen-port", .number, .servers, default: "6443", shared: .required, fixed: .newPort,
      refusal: .apiPort),
    K3sFlag("image-credential-provider-bin-dir", .text, .all, form: .path),
    K3sFlag("image-credential-provider-config", .text, .all, form: .path),
    K3sFlag("image-service-endpoint", .text, .all),
    K3sFlag("kine-tls", .flag, .servers, wasUnknown: true),
    K3sFlag("kube-apiserver-arg", .list, .servers, secret: .sometimes, check: .arguments),
    K3sFlag("kube-cloud-controller-arg", .list, .servers, secret: .sometimes, check: .arguments),
    K3sFlag(
      "kube-cloud-controller-manager-arg", .list, .servers, secret: .sometimes, check: .arguments),
    K3sFlag("kube-controller-arg", .list, .servers, secret: .sometimes, check: .arguments),
    K3sFlag("kube-controller-manager-arg", .list, .servers, secret: .sometimes, check: .arguments),
    K3sFlag("kube-proxy-arg", .list, .all, secret: .sometimes, check: .arguments),
    K3sFlag("kube-scheduler-arg", .list, .servers, secret: .sometimes, check: .arguments),
    K3sFlag("kubelet-arg", .list, .all, secret: .sometimes, check: .arguments),
    K3sFlag("lb-server-port", .number, .all, variable: "K3S_LB_SERVER_PORT"),
    K3sFlag("log", .text, .all, alias: "l", form: .path),
    K3sFlag("node-external-dns", .list, .all, since: [nil, 12, 8, 4]),
    K3sFlag("node-external-ip", .list, .all, form: .commaList),
    K3sFlag("node-internal-dns", .list, .all, since: [nil, 12, 8, 4]),
    K3sFlag("node-ip", .list, .all, alias: "i", form: .commaList, accepts: .hostAddress),
    K3sFlag("node-label", .list, .all, check: .labels),
    K3sFlag("node-name", .text, .all, variable: "K3S_NODE_NAME", refusal: .nodeName),
    K3sFlag("node-taint", .list, .all, check: .taints),
    K3sFlag("nonroot-devices", .flag, .all, needs: .containerd, since: [nil, 11, 7, 3]),
    K3sFlag("pause-image", .text, .all),
    K3sFlag("prefer-bundled-bin", .flag, .all),
    K3sFlag("private-registry", .text, .all, form: .path),
    K3sFlag("protect-kernel-defaults", .flag, .all),
    K3sFlag("resolv-conf", .text, .all, variable: "K3S_RESOLV_CONF", form: .path),
    K3sFlag("rootless", .flag, .all, refusal: .rootless, changesLayout: true),
    K3sFlag("secrets-encryption", .flag, .servers, shared: .required, fixed: .reencryption),
    K3sFlag(
      "secrets-encryption-provider", .text, .servers, default: "aescbc", shared: .required,
      fixed: .reencryption, accepts: .oneOf(["aescbc", "secretbox"]), needs: .secretsEncryption,
      since: [nil, nil, 12, 8, 4]),
    K3sFlag("selinux", .flag, .all, variable: "K3S_SELINUX"),
    K3sFlag("server", .text, .all, alias: "s", variable: "K3S_URL", refusal: .joinAddress),
    K3sFlag(
      "service-cidr", .list, .servers, default: "10.43.0.0/16", shared: .required, fixed: .rebuild,
      form: .commaList),
    K3sFlag("service-node-port-range", .text, .servers, accepts: .portRange),
    K3sFlag("servicelb-namespace", .text, .servers, needs: .serviceLB),
    K3sFlag("snapshotter", .text, .all, needs: .containerd),
    K3sFlag(
      "supervisor-metrics", .flag, .servers, shared: .required, fixed: .outage, since: [11, 6, 2]),
    K3sFlag(
      "supervisor-port", .number, .servers, default: "6443", refusal: .apiPort, wasUnknown: true),
    K3sFlag("system-default-registry", .text, .servers, variable: "K3S_SYSTEM_DEFAULT_REGISTRY"),
    K3sFlag("tls-san", .list, .servers, form: .commaSet),
    K3sFlag("tls-san-security", .flag, .servers, default: "true"),
    K3sFlag(
      "token", .text, .all, alias: "t", variable: "K3S_TOKEN", secret: .always, refusal: .token),
    K3sFlag("token-file", .text, .all, variable: "K3S_TOKEN_FILE", form: .path, refusal: .token),
    K3sFlag("v", .number, .all),
    K3sFlag("vmodule", .text, .all),
    K3sFlag("vpn-auth", .text, .all, variable: "K3S_VPN_AUTH", secret: .always),
    K3sFlag("vpn-auth-file", .text, .all, variable: "K3S_VPN_AUTH_FILE", form: .path),
    K3sFlag("with-node-id", .flag, .all, refusal: .nodeID),
    K3sFlag(
      "write-kubeconfig", .text, .servers, alias: "o", variable: "K3S_KUBECONFIG_OUTPUT",
      form: .path),
    K3sFlag(
      "write-kubeconfig-group", .text, .servers, variable: "K3S_KUBECONFIG_GROUP",
      since: [11, 6, 2]),
    K3sFlag(
      "write-kubeconfig-mode", .text, .servers, variable: "K3S_KUBECONFIG_MODE", check: .fileMode),
    K3sFlag(
      "write-kubeconfig-name", .text, .servers, variable: "K3S_KUBECONFIG_NAME",
      since: Array(repeating: nil, count: 9)),
  ]
}
