# What users run on a cluster. `fixture install` fills in the variables; the lab's registry has the images.
apiVersion: v1
kind: Namespace
metadata: { name: ledger }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db, namespace: ledger }
spec:
  serviceName: db
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      # Tests remove servers, and a local volume cannot move.
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              preference: { matchExpressions: [{ key: node-role.kubernetes.io/control-plane, operator: DoesNotExist }] }
      containers:
        - name: db
          image: lab/postgres:17
          volumeMounts: [{ name: data, mountPath: /data }]
          readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 3, timeoutSeconds: 10 }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: v1
kind: Service
metadata: { name: db, namespace: ledger }
spec:
  selector: { app: db }
  ports: [{ port: 5432 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: db, namespace: ledger }
spec:
  minAvailable: 1
  selector: { matchLabels: { app: db } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: app, namespace: ledger }
spec:
  selector: { matchLabels: { app: ledger } }
  template:
    metadata: { labels: { app: ledger } }
    spec:
      containers:
        - name: app
          image: lab/ledger:1
          # Ready only while DNS and the database answer.
          readinessProbe: { httpGet: { path: /cgi-bin/ledger/ready, port: 8080 }, periodSeconds: 3, timeoutSeconds: 5 }
---
apiVersion: v1
kind: Service
metadata: { name: app, namespace: ledger }
spec:
  type: NodePort
  selector: { app: ledger }
  ports: [{ port: 8080, nodePort: 30081 }]
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: operator, namespace: ledger }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: operator, namespace: ledger }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit }
subjects: [{ kind: ServiceAccount, name: operator, namespace: ledger }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: operator, namespace: ledger }
spec:
  selector: { matchLabels: { app: operator } }
  template:
    metadata: { labels: { app: operator } }
    spec:
      serviceAccountName: operator
      containers: [{ name: operator, image: "lab/operator:1" }]
---
apiVersion: v1
kind: Secret
metadata: { name: webhook, namespace: ledger }
type: kubernetes.io/tls
data: { tls.crt: $certificate, tls.key: $key }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: webhook, namespace: ledger }
spec:
  selector: { matchLabels: { app: webhook } }
  template:
    metadata: { labels: { app: webhook } }
    spec:
      volumes: [{ name: tls, secret: { secretName: webhook } }]
      containers: [{ name: webhook, image: "lab/webhook:1", volumeMounts: [{ name: tls, mountPath: /tls }] }]
---
apiVersion: v1
kind: Service
metadata: { name: webhook, namespace: ledger }
spec:
  selector: { app: webhook }
  ports: [{ port: 443, targetPort: 8443 }]
---
# While the webhook is down, no other pod of the namespace can be created.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: ledger }
webhooks:
  - name: pods.ledger.example
    failurePolicy: Fail
    sideEffects: None
    admissionReviewVersions: [v1]
    clientConfig: { service: { name: webhook, namespace: ledger }, caBundle: $certificate }
    namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: ledger } }
    objectSelector: { matchExpressions: [{ key: app, operator: NotIn, values: [webhook] }] }
    rules: [{ apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE] }]
