apiVersion: v1
kind: Secret
metadata: { name: greeting, namespace: default }
stringData:
  GREETING: hello from an encrypted Secret
