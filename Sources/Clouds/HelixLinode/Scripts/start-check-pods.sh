# Starts a web server with a small and a large file on every node, for the check of a machine.
#
# The machine's Node owns the DaemonSet, so Kubernetes deletes the pods of a killed check together with that Node.

machine=${machine?}
image=${image?}

. kubectl.sh

uid=$(helix_kubectl get node "$machine" -o jsonpath='{.metadata.uid}')
helix_kubectl apply -f - <<END
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: $machine
  namespace: kube-system
  ownerReferences: [{ apiVersion: v1, kind: Node, name: $machine, uid: "$uid" }]
spec:
  selector: { matchLabels: { helix.infra/check: $machine } }
  template:
    metadata: { labels: { helix.infra/check: $machine } }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      tolerations: [{ operator: Exists }]
      securityContext: { runAsNonRoot: true, runAsUser: 65534, seccompProfile: { type: RuntimeDefault } }
      volumes: [{ name: files, emptyDir: {} }]
      containers:
        - name: web
          image: "$image"
          command: [sh, -c, "echo >/www/small && head -c 65536 /dev/zero >/www/large && exec httpd -f -p 8080 -h /www"]
          volumeMounts: [{ name: files, mountPath: /www }]
          resources: { requests: { cpu: 1m, memory: 4Mi }, limits: { memory: 64Mi } }
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
END
