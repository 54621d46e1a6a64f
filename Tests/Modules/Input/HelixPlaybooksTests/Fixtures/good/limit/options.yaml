limit: "worker:!worker-1"
