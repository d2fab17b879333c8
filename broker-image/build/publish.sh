#!/usr/bin/env bash
# REGISTRY=host/path publish.sh
#
# Pushes the three images, each with SBOM and provenance, and a chart that names them. Writes the examples with these names to
# target/publish/examples. A version that exists with other content is refused; a run that broke off can be repeated.
#
#   VERSION         default: the chart's
#   PLATFORMS       such as linux/amd64,linux/arm64: builds from source, with Docker. Without it the archives of images.sh are pushed
#   ENTENTE_IMAGES  where those are (default: images in the cache)
#   DOCKER_CONFIG   the folder with the credentials, config.json (default: ~/.docker)
#   SSL_CERT_FILE   the registry's certificate authority, if it is a private one
#   BUILDER_ID      who has built, as a URI, for the provenance
# shellcheck source-path=SCRIPTDIR
set -euo pipefail

HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
ROOT=$(cd "$HERE/../.." && pwd)
CACHE=${ENTENTE_CACHE:-$HOME/.cache/entente}
REGISTRY=${REGISTRY:-}
VERSION=${VERSION:-$(sed -n 's/^version: //p' "$ROOT/charts/entente/Chart.yaml")}
NAMES=(operator broker apps)
# shellcheck source=lib.sh
. "$HERE/lib.sh"
# shellcheck source=publish/tools.sh
. "$HERE/publish/tools.sh"
# shellcheck source=publish/registry.sh
. "$HERE/publish/registry.sh"
# shellcheck source=publish/image.sh
. "$HERE/publish/image.sh"
# shellcheck source=publish/chart.sh
. "$HERE/publish/chart.sh"

# Sets FOLDERS: one with the three archives for each platform.
archives() {
  local platform name folder=${ENTENTE_IMAGES:-$CACHE/images}
  FOLDERS=()
  if [ -z "${PLATFORMS:-}" ]; then
    for name in "${NAMES[@]}"; do [ -s "$folder/$name.tar" ] || die "$folder/$name.tar is missing: make images"; done
    FOLDERS=("$(cd "$folder" && pwd)")
    return
  fi
  docker_answers || die "PLATFORMS needs Docker: start its daemon"
  for platform in ${PLATFORMS//,/ }; do
    folder=$CACHE/images-${platform#*/}
    BUILDER=docker BIN_DIR='' IMAGE_PLATFORM=$platform ENTENTE_IMAGES=$folder "$HERE/images.sh"
    FOLDERS+=("$(cd "$folder" && pwd)")
  done
}

[[ $REGISTRY =~ ^[a-z0-9.-]+(\.[a-z0-9-]+|:[0-9]+)(/[a-z0-9._-]+)*$ ]] ||
  die "REGISTRY is '$REGISTRY': give a host and a path in lower case, such as REGISTRY=registry.example.com/platform"
[[ $VERSION =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]] || die "VERSION is '$VERSION': give one such as 1.2.3 or 1.2.3-rc.1"
case ${PLATFORMS:-} in
  '' | linux/amd64 | linux/arm64 | linux/amd64,linux/arm64 | linux/arm64,linux/amd64) ;;
  *) die "PLATFORMS is '$PLATFORMS': give linux/amd64, linux/arm64, or both with a comma" ;;
esac
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
OUT=$WORK/publish
mkdir "$OUT"

tools
for repository in "${NAMES[@]/#/entente-}" charts/entente; do check_access "$REGISTRY/$repository"; done
examples_prepare
chart_prepare
chart_check
archives
for name in "${NAMES[@]}"; do
  image_prepare "$name" "${FOLDERS[@]}"
  image_check "$name"
done
for name in "${NAMES[@]}"; do image_describe "$name"; done

for name in "${NAMES[@]}"; do image_push "$name"; done
# Last: whoever finds the chart finds its images.
chart_push
mkdir -p "$ROOT/target"
rm -rf "$ROOT/target/publish"
mv "$OUT" "$ROOT/target/publish"
echo "examples, chart, SBOMs and provenance: $ROOT/target/publish"
