#!/usr/bin/env bash
# with-registry.sh COMMAND…: runs a command for which registry.example, the name in the documents, is a new registry with TLS and a password.
#
# The command is logged in, and has an empty folder WORK. Only it sees the name: it has a copy of /etc/hosts.
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
use_cluster
WORK=$(mktemp -d)
export WORK DOCKER_CONFIG=$WORK/.registry
trap 'e2e/docker/registry.sh stop "$DOCKER_CONFIG"; rm -rf "$WORK"' EXIT
e2e/docker/registry.sh start "$DOCKER_CONFIG" "$NODE0_IP:443" registry.example
{ echo "$NODE0_IP registry.example"; cat /etc/hosts; } >"$DOCKER_CONFIG/hosts"
cat "$DOCKER_CONFIG/ca.crt" "${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}" >"$DOCKER_CONFIG/trusted.crt"
export SSL_CERT_FILE=$DOCKER_CONFIG/trusted.crt NO_PROXY=registry.example,${NO_PROXY:-}
# shellcheck disable=SC2016  # for the inner shell
unshare --mount --propagation slave sh -c 'mount --bind "$DOCKER_CONFIG/hosts" /etc/hosts && exec "$@"' sh "$@"
