#!/bin/sh
# cargo.sh amd64|arm64 CACHE OUTPUT: compiles the operator and the example apps for that processor. The Containerfile runs it.
set -eu

arch=$1 cache=$2 output=$3
case $arch in
  amd64) processor=x86_64 compiler=gcc-x86-64-linux-gnu ;;
  arm64) processor=aarch64 compiler=gcc-aarch64-linux-gnu ;;
  *) echo "error: there is no image for '$arch': build with --platform linux/amd64 or linux/arm64" >&2; exit 1 ;;
esac
target=$processor-unknown-linux-gnu

set -- --release --locked --target "$target" --target-dir "$cache/target"
if [ -s /run/secrets/cargo-config ]; then set -- "$@" --config /run/secrets/cargo-config; fi
if [ -s /run/secrets/extra-ca ]; then
  bundle=$(mktemp)
  trap 'rm -f "$bundle"' EXIT
  cat /etc/ssl/certs/ca-certificates.crt /run/secrets/extra-ca >"$bundle"
  export CARGO_HTTP_CAINFO="$bundle" SSL_CERT_FILE="$bundle"
fi

if [ "$processor" != "$(uname -m)" ]; then
  apt-get -qq update
  apt-get -qqy --no-install-recommends install "$compiler" "libc6-dev-$arch-cross"
  rustup target add "$target"
  set -- "$@" --config "target.$target.linker='$processor-linux-gnu-gcc'"
fi

# Cargo goes by the times of files, and the cache may hold what was compiled later from another checkout.
find . -name '*.rs' -exec touch {} +
# With --workspace the dependencies have the features that they are tested with.
CARGO_HOME=$cache/home cargo build "$@" --workspace --bin entente-operator --bin entente-apps
install -D -m 755 -t "$output" "$cache/target/$target/release/entente-operator" "$cache/target/$target/release/entente-apps"
