# shellcheck shell=bash
# Programs of conda-forge that are pinned by their checksum. Whoever sources this has ROOT, CACHE, need and die.

CONDA_FORGE=https://conda.anaconda.org/conda-forge/linux-64

# pinned PROGRAM: puts it on the PATH. Packages are pinned for Linux on amd64; elsewhere the installed program is taken.
pinned() {
  local program=$1 sum package folder
  if [ "$(uname -sm)" != "Linux x86_64" ]; then
    command -v "$program" >/dev/null || die "$program is missing: install it"
    return
  fi
  # Helm is the one that the chart is tested with.
  read -r sum package < <(grep -h "$program-" "$ROOT/e2e/pinned-packages" "$ROOT/e2e/cluster/programs/packages")
  folder=$CACHE/tools/${package%.conda}
  if [ ! -x "$folder/$program" ]; then
    echo "fetching ${package%.conda} (once)"
    need curl curl
    need unzip unzip
    need zstd zstd
    mkdir -p "$folder"
    curl -sSfL --retry 2 -m 300 -o "$folder/package.$$" "$CONDA_FORGE/$package" || die "$CONDA_FORGE/$package cannot be fetched: see above"
    sha256sum --check --quiet <<<"$sum  $folder/package.$$" || die "$package is not the package that was pinned"
    unzip -p "$folder/package.$$" 'pkg-*' | zstd -dc | tar xO "bin/$program" >"$folder/part.$$" || die "$package cannot be unpacked"
    rm "$folder/package.$$"
    chmod 755 "$folder/part.$$"
    mv "$folder/part.$$" "$folder/$program"
  fi
  PATH=$folder:$PATH
}
