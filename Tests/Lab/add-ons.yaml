# A network plugin and a cloud controller, for a cluster of the stand-in that has neither.
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: network, namespace: kube-system }
spec:
  selector: { matchLabels: { app: network } }
  template:
    metadata: { labels: { app: network } }
    spec:
      hostNetwork: true
      tolerations: [{ operator: Exists }]
      volumes: [{ name: config, hostPath: { path: /etc/cni/net.d, type: DirectoryOrCreate } }]
      containers:
        - name: install
          image: busybox:1
          volumeMounts: [{ name: config, mountPath: /config }]
          # A configuration is enough to make the node Ready; no pod uses it.
          command: [sh, -c]
          args:
            - |
              echo '{"cniVersion": "1.0.0", "name": "lab", "plugins": [{"type": "bridge"}]}' >/config/10-lab.conflist
              exec sleep 100000
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: cloud-controller, namespace: kube-system }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: cloud-controller }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin }
subjects: [{ kind: ServiceAccount, name: cloud-controller, namespace: kube-system }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: cloud-controller, namespace: kube-system }
spec:
  selector: { matchLabels: { app: cloud-controller } }
  template:
    metadata: { labels: { app: cloud-controller } }
    spec:
      hostNetwork: true
      tolerations: [{ operator: Exists }]
      serviceAccountName: cloud-controller
      containers:
        - name: controller
          image: rancher/kubectl:v1.29.4
          command: [sh, -c]
          args:
            - while :; do kubectl taint nodes --all node.cloudprovider.kubernetes.io/uninitialized-; sleep 5; done
