# With `docker: true`, pods run below Docker. Its other containers keep running.
for container in $(timeout 30 docker ps -q --filter label=io.kubernetes.pod.namespace); do
  timeout 30 docker kill "$container" >/dev/null &
done
wait
