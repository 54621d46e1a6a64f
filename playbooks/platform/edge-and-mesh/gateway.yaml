# An HTTP gateway at gateway.envoy-gateway-system:80, which accepts HTTPRoutes from every namespace.
apiVersion: v1
kind: Namespace
metadata: { name: envoy-gateway-system }
---
apiVersion: gateway.envoyproxy.io/v1alpha1
kind: EnvoyProxy
metadata: { name: gateway, namespace: envoy-gateway-system }
spec:
  provider:
    type: Kubernetes
    kubernetes:
      # The example disables ServiceLB. If the cluster has a load balancer, set the type to LoadBalancer.
      envoyService: { name: gateway, type: ClusterIP }
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: envoy }
spec:
  controllerName: gateway.envoyproxy.io/gatewayclass-controller
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: gateway, namespace: envoy-gateway-system }
spec:
  gatewayClassName: envoy
  infrastructure:
    parametersRef: { group: gateway.envoyproxy.io, kind: EnvoyProxy, name: gateway }
  listeners:
    - { name: http, protocol: HTTP, port: 80, allowedRoutes: { namespaces: { from: All } } }
