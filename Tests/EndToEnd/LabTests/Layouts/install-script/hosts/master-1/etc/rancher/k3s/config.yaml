# Written before the installation.
tls-san:
  - k3s.example.org
node-label:
  - example.org/rack=a
