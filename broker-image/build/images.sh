#!/usr/bin/env bash
# images.sh [bases] [broker] [operator] [apps]
#
# Builds the images localhost/entente-<name>:dev and writes each as a docker-archive to the cache, images/<name>.tar.
# An image whose sources did not change is not built again; REBUILD=1 builds it all the same.
# bases only prepares what the images are built from. That mostly waits for the network, so it can run beside a compiler.
#
#   BUILDER         docker or buildah (default: docker if its daemon answers, else buildah)
#   BIN_DIR         directory with the binaries entente-operator and entente-apps. Without it Docker compiles them in a container,
#                   and buildah takes those of target/release
#   ENTENTE_CACHE   cache (default: ~/.cache/entente)
#   ENTENTE_IMAGES  where the archives go (default: images in the cache)
#   BROKER_BASE, RUNTIME_BASE, RUST_BASE
#                   base images. Docker takes the official ones; buildah makes its own of Debian packages, and needs no registry
#
# With Docker alone:
#   IMAGE_PLATFORM  linux/amd64 or linux/arm64 (default: the daemon's)
#   CARGO_CONFIG    a config.toml for cargo
#   EXTRA_CA        a file with further certificate authorities for cargo
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(cd "$HERE/../.." && pwd)
CACHE=${ENTENTE_CACHE:-$HOME/.cache/entente}
IMAGES=${ENTENTE_IMAGES:-$CACHE/images}
ROOTFS=$CACHE/rootfs
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$HERE/lib.sh"
# shellcheck source-path=SCRIPTDIR source=base.sh
. "$HERE/base.sh"

usage() { echo "usage: images.sh [bases] [broker] [operator] [apps]" >&2; exit 2; }

# named_base ARG: the image that the environment names, else that of the Containerfile.
named_base() { echo "${!1:-$(sed -n "s/^ARG $1=//p" "$ROOT/Containerfile")}"; }

# arguments NAME BASE: sets ARGUMENTS, which both builders take. publish.sh writes the provenance from the labels.
arguments() {
  local name=$1 base=$2 context=$ROOT revision
  revision=$(git -C "$ROOT" describe --always --abbrev=40 --dirty --exclude '*' 2>/dev/null || echo unknown)
  ARGUMENTS=(-f "$ROOT/Containerfile" --target "$name" -t "localhost/entente-$name:dev" --build-arg "$(base_argument "$name")=$base"
    --label "org.opencontainers.image.base.name=$base" --label "org.opencontainers.image.revision=$revision")
  if [ "$name" != broker ] && [ -n "${BIN_DIR:-}" ]; then
    # Its own context: target/release holds gigabytes that a builder would copy.
    context=$WORK/$name
    mkdir -p "$context"
    install -m 755 "$BIN_DIR/entente-$name" "$context/"
    install -m 644 "$ROOT/Cargo.lock" "$ROOT/LICENSE" "$context/"
    ARGUMENTS+=(--build-arg BINARIES=prebuilt --label dev.entente.binaries=prebuilt)
  elif [ "$name" != broker ]; then
    ARGUMENTS+=(--build-arg "RUST_BASE=$(named_base RUST_BASE)" --label "dev.entente.compiler=$(named_base RUST_BASE)")
  fi
  ARGUMENTS+=("$context")
}

# Docker knows itself what has changed. This way needs no more than macOS has: bash 3, and none of GNU's tools.
with_docker() {
  local name=$1 tag=localhost/entente-$1:dev build=(docker build) BEGUN=$SECONDS
  if [ -n "${REBUILD:-}" ]; then build+=(--no-cache); fi
  if [ -n "${IMAGE_PLATFORM:-}" ]; then build+=(--platform "$IMAGE_PLATFORM"); fi
  if [ -n "${CARGO_CONFIG:-}" ]; then build+=(--secret "id=cargo-config,src=$CARGO_CONFIG"); fi
  if [ -n "${EXTRA_CA:-}" ]; then build+=(--secret "id=extra-ca,src=$EXTRA_CA"); fi
  arguments "$name" "$(named_base "$(base_argument "$name")")"
  # Docker's own attestations would make each build another image.
  DOCKER_BUILDKIT=1 BUILDX_NO_DEFAULT_ATTESTATIONS=1 "${build[@]}" "${ARGUMENTS[@]}" </dev/null || die "$tag cannot be built: see above"
  cached "$name" "$name $(docker image inspect -f '{{.Id}}' "$tag")" docker save "$tag" -o
}

with_buildah() {
  local name=$1 sources base
  if [ "$name" = broker ]; then
    sources=$(tree_hash "$ROOT" Containerfile broker-image/image broker-image/plugins)
  else
    sources="$(tree_hash "$ROOT" Containerfile Cargo.lock) $(tree_hash "$BIN_DIR" "entente-$name")"
  fi
  base=$(base_name "$name")
  cached "$name" "$name $base $sources" buildah_archive "$name"
}

# buildah_archive NAME FILE
buildah_archive() {
  local name=$1 file=$2 tag=localhost/entente-$1:dev base
  base=$(base_image "$name")
  arguments "$name" "$base"
  if ! buildah bud --pull-never --format docker --layers=false "${ARGUMENTS[@]}" >"$WORK/log" 2>&1 </dev/null; then
    cat "$WORK/log" >&2
    die "$tag cannot be built: see above"
  fi
  buildah push -q "$tag" "docker-archive:$file:$tag"
  # The archive is what is used. Left in buildah's storage, each build would leave an image behind.
  buildah rmi "$tag" >/dev/null
}

build_bases() {
  # Docker fetches its bases itself.
  if [ "$BUILDER" = docker ]; then return; fi
  local begin=$SECONDS name
  for name in broker operator; do base_image "$name" >/dev/null; done
  echo "bases: ready after $((SECONDS - begin)) s"
}

build_image() {
  if [ "$1" != broker ] && [ -n "${BIN_DIR:-}" ] && [ ! -x "$BIN_DIR/entente-$1" ]; then
    die "$BIN_DIR/entente-$1 is missing. Build it with 'cargo build --release --bins', or set BIN_DIR to where it is"
  fi
  "with_$BUILDER" "$1"
}

if [ $# -eq 0 ]; then set -- broker operator apps; fi
for name; do
  case $name in bases | broker | operator | apps) ;; *) usage ;; esac
done
mkdir -p "$IMAGES" "$ROOTFS"
# One build at a time: two that start together would do the same work on the same cores.
exec 8>"$CACHE/image-build.lock"
if command -v flock >/dev/null; then flock 8; fi
choose_builder
if [ "$BUILDER" = buildah ]; then
  [ -z "${IMAGE_PLATFORM:-}" ] || die "building for $IMAGE_PLATFORM needs Docker: start its daemon"
  BIN_DIR=${BIN_DIR:-$ROOT/target/release}
fi
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
for name; do
  if [ "$name" = bases ]; then build_bases; else build_image "$name"; fi
done
