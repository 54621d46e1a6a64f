# Converts the output of `crictl ps --output json` to the `container` lines of container-selection.awk.
#
# crictl prints one key on each line, in an order that depends on its version. The kubelet sets the labels and the grace
# period (kubernetes pkg/kubelet/kuberuntime/labels.go); containers without them are skipped.

BEGIN { FS = "\""; pod = "io.kubernetes.pod." }

$2 == "containers" { is_list = 1 }
/[{] *$/ { depth++; next }
/^ *[}],? *$/ {
  if (--depth != 1) next
  name = value["io.kubernetes.container.name"]
  created = substr(value["createdAt"], 1, length(value["createdAt"]) - 9)
  grace = value[pod "terminationGracePeriod"]
  if (value[pod "uid"] != "")
    print "container", value[pod "uid"], name, value["id"], (value["state"] == "CONTAINER_RUNNING"),
      (created == "" ? 0 : created), (grace == "" ? 30 : grace),
      value[pod "namespace"] "/" value[pod "name"]
  split("", value)
  next
}
depth == 2 || (depth == 3 && $2 ~ /^io[.]kubernetes[.]/) { value[$2] = $4 }

END { exit !is_list || depth }
