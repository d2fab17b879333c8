# shellcheck shell=bash
# Base images in the shape of the official ones, made of Debian packages with buildah, so that no registry is needed.

BROKER_PACKAGES=rabbitmq-server,erlang-eunit,ca-certificates
BROKER_ROOTFS=$ROOTFS/sid-rabbitmq.tar

# base_argument NAME: the ARG of the Containerfile that names this image's base.
base_argument() { if [ "$1" = broker ]; then echo BROKER_BASE; else echo RUNTIME_BASE; fi; }

# base_name NAME: the base that the environment names, else a local one, whose tag is a hash of what it is made from.
base_name() {
  local argument kind=minimal source=/etc/debian_version
  argument=$(base_argument "$1")
  if [ -n "${!argument:-}" ]; then echo "${!argument}"; return; fi
  if [ "$1" = broker ]; then
    "$ROOT/e2e/cluster/lib/rootfs.sh" sid "$BROKER_ROOTFS" "$BROKER_PACKAGES" >&2 || return 1
    kind=broker source=$BROKER_ROOTFS.key
  fi
  echo "localhost/entente-base-$kind:$(cat "$source" "${BASH_SOURCE[0]}" | sha256sum | cut -c1-16)"
}

# base_image NAME: puts the base into buildah's storage, and prints its name.
base_image() {
  local tag
  tag=$(base_name "$1") || return 1
  if ! buildah inspect --type image "$tag" >/dev/null 2>&1; then
    case $tag in
      localhost/entente-base-broker:*) import_broker "$tag" ;;
      localhost/entente-base-minimal:*) import_minimal "$tag" ;;
      *) buildah pull -q "$tag" ;;
    esac >&2 || return 1
  fi
  echo "$tag"
}

# As the official image: without Erlang's headers, and with a volume for the data that everybody may write to.
import_broker() {
  import_tar "$1" "$BROKER_ROOTFS" \
    'RUN find /usr/lib/erlang -name include -prune -exec rm -r {} + && rm -r /var/lib/rabbitmq && install -d -o 999 -g 999 -m 1777 /var/lib/rabbitmq' \
    'VOLUME /var/lib/rabbitmq'
}

# What a Rust program and glibc's resolver need, and nothing else: no shell, no package manager. The packages are those of this machine's
# Debian, which the programs are compiled on.
import_minimal() {
  local dir rc=0
  dir=$(mktemp -d)
  # The lists of packages may be missing or old.
  unpack_libraries "$dir/packages" "$dir/root" 2>/dev/null || { apt-get -qq update && unpack_libraries "$dir/packages" "$dir/root"; } ||
    die "apt-get cannot download libc6 and libgcc-s1: see above"
  mkdir -p "$dir/root/tmp" "$dir/root/etc/ssl/certs" "$dir/root/usr/local/bin"
  chmod 1777 "$dir/root/tmp"
  printf 'root:x:0:0:root:/:/sbin/nologin\nnonroot:x:65532:65532:nonroot:/:/sbin/nologin\n' >"$dir/root/etc/passwd"
  printf 'root:x:0:\nnonroot:x:65532:\n' >"$dir/root/etc/group"
  printf 'passwd: files\ngroup: files\nhosts: files dns\n' >"$dir/root/etc/nsswitch.conf"
  if [ -r /etc/ssl/certs/ca-certificates.crt ]; then cp /etc/ssl/certs/ca-certificates.crt "$dir/root/etc/ssl/certs/"; fi
  tar --numeric-owner --owner=0 --group=0 --sort=name -C "$dir/root" -cf "$dir/minimal.tar" .
  import_tar "$1" "$dir/minimal.tar" || rc=$?
  rm -rf "$dir"
  return "$rc"
}

# unpack_libraries PACKAGES TARGET: downloads packages to PACKAGES, and leaves in TARGET the libraries that are needed, and the licences.
unpack_libraries() {
  local packages=$1 target=$2 file
  local -a download=(apt-get -qq -o APT::Sandbox::User=root download)
  mkdir -p "$packages" "$target"
  (cd "$packages" && "${download[@]}" libc6 libgcc-s1 &&
    # It has the licence of libgcc-s1.
    "${download[@]}" "$(dpkg-deb -f libgcc-s1_*.deb Depends | grep -o 'gcc-[0-9]*-base')") || return 1
  for file in "$packages"/*.deb; do dpkg-deb -x "$file" "$target" || return 1; done
  find "$target" ! -type d ! -name 'ld-linux-*' ! -name 'lib[cm].so.6' ! -name libgcc_s.so.1 ! -name libresolv.so.2 ! -name libdl.so.2 \
    ! -name libpthread.so.0 ! -name librt.so.1 ! -name libnss_dns.so.2 ! -name libnss_files.so.2 ! -name copyright -delete
  find "$target" -depth -type d -empty -delete
  # Debian's packages of today bring only /usr/lib, and the loader is looked for in /lib64.
  for file in lib lib64; do if [ ! -e "$target/$file" ] && [ -e "$target/usr/$file" ]; then ln -s "usr/$file" "$target/$file"; fi; done
}

# import_tar TAG TAR [INSTRUCTION…]
import_tar() {
  local tag=$1 tar=$2 old
  shift 2
  # Bases of earlier keys would stay on disk for ever.
  old=$(buildah images --format '{{.Name}}:{{.Tag}}' | grep "^${tag%:*}:" || true)
  printf '%s\n' 'FROM scratch' "ADD $(basename "$tar") /" "$@" |
    buildah bud -q --format docker -f - -t "$tag" "$(dirname "$tar")" >/dev/null || return 1
  if [ -n "$old" ]; then
    # shellcheck disable=SC2086  # one or several
    buildah rmi $old >/dev/null 2>&1 || true
  fi
}
