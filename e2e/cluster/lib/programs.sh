# shellcheck shell=bash
# What the cluster runs and is written in Go. Kubernetes and Helm are fetched as conda-forge has built them (programs/packages), which saves a new machine
# minutes; the rest, and these where they cannot be had, is compiled. All of it is one module (programs/go.mod): no package is compiled twice.

PROGRAMS=(hyperkube etcd coredns helm local-path-provisioner)
CONDA_FORGE=https://conda.anaconda.org/conda-forge/linux-64

# Static programs, since CoreDNS and the provisioner run in images with nothing else in them. The compiler does not collect its garbage
# before it has 2 GiB of it, which saves a fifth of its time, and writes nothing for debuggers, since the linker would drop it.
GO_ENV=(CGO_ENABLED=0 GOFLAGS=-buildvcs=false GOGC=off GOMEMLIMIT=2GiB)
go_flags() {
  local version=k8s.io/component-base/version minor=${KUBERNETES_VERSION#v1.}
  GO_FLAGS=(-mod=readonly -trimpath -gcflags=all=-dwarf=false -ldflags "-s -w -X $version.gitVersion=$KUBERNETES_VERSION
    -X $version.gitMajor=1 -X $version.gitMinor=${minor%.*} -X helm.sh/helm/v4/internal/version.version=$HELM_VERSION")
}

# programs: into $BIN, unless they were built from what is here now.
programs() {
  local key program begin missing='' new=$BIN/programs.part compiled=(./etcd ./coredns)
  go_flags
  key=$( (cd "$CLUSTER_DIR/programs" && cat go.mod go.sum packages ./*/main.go; echo "${GO_ENV[@]}" "${GO_FLAGS[@]}") | sha256sum | cut -c1-16)
  for program in "${PROGRAMS[@]}"; do is_cached "$BIN/$program" "$key" || missing=1; done
  if [ -z "$missing" ]; then return 0; fi
  begin=$(now_ms)
  rm -rf "$new"
  mkdir "$new"
  note "fetching Kubernetes and Helm (once)"
  if ! fetched "$new"; then
    note "they cannot be had, and are compiled"
    rm -rf "${new:?}/bin"
    compiled+=(./hyperkube helm.sh/helm/v4/cmd/helm)
  fi
  note "building etcd, CoreDNS and a provisioner of volumes (once)"
  compile "$new" "${compiled[@]}" || return 1
  # Apart: it uses github.com/Sirupsen/logrus, Kubernetes github.com/sirupsen/logrus, and Go builds no two names at once that differ in case alone.
  compile "$new" github.com/rancher/local-path-provisioner || return 1
  # Whoever runs one of the old ones keeps its file.
  rm -rf "$BIN/kubernetes"
  if [ -d "$new/bin" ]; then mv "$new/bin" "$BIN/kubernetes"; fi
  for program in "${PROGRAMS[@]}"; do keep "$new/$program" "$BIN/$program" "$key" || return 1; done
  rm -rf "$new"
  note "ready after $(seconds $(($(now_ms) - begin)))"
}

# unpack_packages LIST FOLDER: puts the programs of conda-forge's packages into FOLDER/bin.
unpack_packages() {
  local folder=$2 sum package
  [ "$(uname -m)" = x86_64 ] || return 1
  while read -r sum package; do
    curl -sSfL --retry 2 -m 300 -o "$folder/package" "$CONDA_FORGE/$package" &&
      sha256sum --check --quiet <<<"$sum  $folder/package" &&
      unzip -p "$folder/package" 'pkg-*' | zstd -dc | tar x -C "$folder" bin || return 1
  done <"$1"
}

# module_source MODULE@VERSION CHECKSUM: downloads a Go module, and prints its folder.
module_source() {
  go -C / mod download -json "$1" | jq -er --arg sum "$2" 'select(.Sum == $sum).Dir' || die "$1 cannot be had with the checksum $2"
}

# fetched FOLDER: puts hyperkube and helm there. With packages, hyperkube runs each program of Kubernetes by its name.
fetched() {
  local folder=$1
  unpack_packages "$CLUSTER_DIR/programs/packages" "$folder" || return 1
  mv "$folder/bin/helm" "$folder/helm"
  cat >"$folder/hyperkube" <<'END'
#!/bin/sh
name=$(basename "$0")
if [ "$name" = hyperkube ]; then name=$1; shift; fi
exec "$(dirname "$(readlink -f "$0")")/kubernetes/$name" "$@"
END
  chmod 755 "$folder/hyperkube"
}

# compile FOLDER PACKAGE…
compile() {
  local folder=$1 progress=$CLUSTER_DIR/../progress.sh; shift
  (
    cd "$CLUSTER_DIR/programs" && export "${GO_ENV[@]}" || exit 1
    # Loads the source of what is not there yet, and says so on stderr.
    go list -deps "$@" 2>&1 >"$folder/packages" | "$progress" "$(grep -c '^	.* v' go.mod)" "modules loaded" '^go: downloading ' >&2 || exit 1
    # -v names each package that is compiled.
    go build -v -o "$folder/" "${GO_FLAGS[@]}" "$@" 2>&1 | "$progress" "$(wc -l <"$folder/packages")" "packages compiled" '^[^ ]+$'
  )
}
