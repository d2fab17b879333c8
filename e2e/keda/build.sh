#!/usr/bin/env bash
# build.sh: compiles KEDA's operator and metrics adapter from its Go module, once, and prints the folder with them and with KEDA's CRDs.
set -euo pipefail
# shellcheck source=../lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
VERSION=v2.20.2
SUM=h1:SR60v8uIcelbveS8n/1jcl8tLdBBIbHMxmdOHw8tKqA=
folder=$CACHE/keda/$VERSION

build() {
  local module
  say "KEDA $VERSION is compiled (once, about ten minutes on two cores)"
  module=$(go mod download -json "github.com/kedacore/keda/v2@$VERSION")
  [ "$(jq -r .Sum <<<"$module")" = "$SUM" ] || die "the module of KEDA $VERSION does not have the checksum $SUM"
  mkdir -p "$folder"
  cd "$(jq -r .Dir <<<"$module")"
  # With the flags of the test cluster's own programs: Go's library is compiled for both once.
  export CGO_ENABLED=0 GOFLAGS=-buildvcs=false GOGC=off GOMEMLIMIT=2GiB
  go list -deps ./cmd/operator ./cmd/adapter >"$folder/packages"
  go build -v -o "$folder/" -trimpath -gcflags=all=-dwarf=false -ldflags "-s -w" ./cmd/operator ./cmd/adapter 2>&1 |
    "$ROOT/e2e/progress.sh" "$(wc -l <"$folder/packages")" "packages compiled" '^[^ ]+$'
  cp -r --no-preserve=mode config/crd/bases "$folder/crds"
}

if [ ! -d "$folder/crds" ]; then build >&2; fi
echo "$folder"
