# Removes objects from their record. Each line of stdin is a key, as a JSON string.

# The namespace and name of the record's ConfigMap.
namespace=${namespace?}
name=${name?}

. kubectl.sh

members=$(sed 's/$/:null/' | tr '\n' ,)
helix_kubectl -n "$namespace" patch configmap "$name" --type=merge --field-manager=helix-infra \
  -p "{\"data\":{${members%,}}}"
