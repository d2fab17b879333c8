# shellcheck shell=bash
# What the scripts that build images share: tools, the choice of a builder, and the cache of archives.

die() { echo "error: $*" >&2; exit 1; }

# need COMMAND PACKAGE [OTHER WAY]
need() {
  command -v "$1" >/dev/null && return 0
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    die "$1 is missing. Install it (Debian: apt-get install $2)${3:+, or $3}"
  fi
  echo "installing $2"
  # Another script may install something at the same time.
  local apt=(env DEBIAN_FRONTEND=noninteractive apt-get -qy --no-install-recommends -o DPkg::Lock::Timeout=600)
  "${apt[@]}" install "$2" >/dev/null 2>&1 || { "${apt[@]}" update >/dev/null && "${apt[@]}" install "$2" >/dev/null; } ||
    die "apt-get cannot install $2: see above"
}

docker_answers() {
  # macOS has no timeout.
  if command -v timeout >/dev/null; then timeout 10 docker info; else docker info; fi >/dev/null 2>&1
}

choose_builder() {
  if [ -z "${BUILDER:-}" ]; then
    if docker_answers; then BUILDER=docker; else BUILDER=buildah; fi
  fi
  case $BUILDER in
    docker) ;;
    buildah)
      need buildah buildah "start a Docker daemon"
      need debootstrap debootstrap "start a Docker daemon"
      # chroot: neither a runtime nor a network name space is needed, so that it works in a container too.
      export BUILDAH_ISOLATION=${BUILDAH_ISOLATION:-chroot}
      if [ -z "${STORAGE_DRIVER:-}" ]; then
        export STORAGE_DRIVER=overlay
        # overlay does not work on top of overlay; vfs works everywhere, and takes more space.
        buildah images -q >/dev/null 2>&1 || export STORAGE_DRIVER=vfs
      fi
      ;;
    *) die "BUILDER=$BUILDER: docker and buildah are known" ;;
  esac
}

# tree_hash DIR PATH…: of names, modes and contents.
tree_hash() {
  local dir=$1
  shift
  (cd "$dir" && find -H "$@" -type f -printf '%p %m\n' | LC_ALL=C sort && find -H "$@" -type f -print0 | LC_ALL=C sort -z | xargs -0 cat) |
    sha256sum | cut -c1-16
}

# cached NAME KEY COMMAND…: runs COMMAND with the file to write, unless the archive was made from KEY. BEGUN: when the work began, if earlier.
cached() {
  local name=$1 key=$2 file=$IMAGES/$1.tar begin
  shift 2
  if [ -z "${REBUILD:-}" ] && [ -s "$file" ] && [ "$(cat "$file.key" 2>/dev/null)" = "$key" ]; then
    echo "$name: unchanged ($file)"
    return 0
  fi
  begin=${BEGUN:-$SECONDS}
  rm -f "$file.key" "$file.part"
  "$@" "$file.part"
  # Renamed over: whoever reads the old archive goes on reading it.
  mv "$file.part" "$file"
  echo "$key" >"$file.key"
  echo "$name: built in $((SECONDS - begin)) s, $(($(wc -c <"$file") / 1048576)) MiB ($file)"
}
