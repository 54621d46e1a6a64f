apiVersion: v1
kind: Secret
metadata: { name: plain }
stringData: { password: hunter2 }
