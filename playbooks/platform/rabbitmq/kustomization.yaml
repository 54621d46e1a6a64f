# Runs a RabbitMQ cluster for each RabbitmqCluster object in your manifests.
# The operator has no official chart, so your local kubectl downloads this file for each plan.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - https://github.com/rabbitmq/cluster-operator/releases/download/v2.16.1/cluster-operator.yml
