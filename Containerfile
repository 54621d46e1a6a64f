# helix-infra with the programs that it calls, for CI jobs and macOS.
# The build context is dist/, which scripts/package creates. See scripts/image and scripts/helix-infra-container.

# Debian 13 or later: Debian 12 has no current kubectl, Ansible or AWS CLI.
ARG BASE=docker.io/library/debian:trixie-slim
FROM ${BASE}

COPY helix-infra_*.deb /tmp/packages/
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
      /tmp/packages/helix-infra_*_"$(dpkg --print-architecture)".deb \
      ansible awscli curl git kubectl openssh-client vim-tiny \
 && apt-get clean \
 && rm -rf /tmp/packages /var/lib/apt/lists/*

# Ansible requires a UTF-8 locale.
ENV LANG=C.UTF-8
WORKDIR /work
# There is no ENTRYPOINT, because CI systems start a shell in the container.
CMD ["helix-infra", "--help"]
