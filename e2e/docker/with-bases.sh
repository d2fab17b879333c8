#!/usr/bin/env bash
# with-bases.sh COMMAND…
#
# Loads stand-ins for the three official base images into Docker, and runs a command in which images.sh builds on them.
# They are made of Debian's packages and this machine's Rust, so that no registry is needed.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
ROOTFS=$CACHE/rootfs
# shellcheck source-path=SCRIPTDIR source=../../broker-image/build/base.sh
. "$ROOT/broker-image/build/base.sh"

from_buildah() (
  BUILDER=buildah
  choose_builder
  file=$(mktemp)
  trap 'rm -f "$file"' EXIT
  buildah push -q "$1" "docker-archive:$file:$1"
  docker load -q -i "$file"
)

rust() {
  local container sysroot
  "$ROOT/e2e/cluster/lib/rootfs.sh" bookworm "$ROOTFS/bookworm-gcc.tar" gcc,libc6-dev,ca-certificates
  sysroot=$(cd "$ROOT" && rustc --print sysroot)
  container=$(docker create "$(docker import "$ROOTFS/bookworm-gcc.tar")" bash)
  tar c -C "$sysroot" bin/cargo bin/rustc lib | docker cp - "$container:/usr/local"
  docker commit "$container" "$RUST_BASE" >/dev/null
  docker rm "$container" >/dev/null
}

[ $# -gt 0 ] || usage
unset BROKER_BASE RUNTIME_BASE
BUILDER=buildah "$ROOT/broker-image/build/images.sh" bases
BROKER_BASE=$(base_name broker)
RUNTIME_BASE=$(base_name operator)
export BROKER_BASE RUNTIME_BASE RUST_BASE=localhost/entente-base-rust:dev
from_buildah "$BROKER_BASE"
from_buildah "$RUNTIME_BASE"
rust

# Cargo in a container reaches its registry as this machine's does.
export EXTRA_CA=${EXTRA_CA:-/etc/ssl/certs/ca-certificates.crt}
config=${CARGO_HOME:-$HOME/.cargo}/config.toml
if [ -r "$config" ]; then export CARGO_CONFIG=${CARGO_CONFIG:-$config}; fi
exec "$@"
