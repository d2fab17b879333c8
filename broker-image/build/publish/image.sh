# shellcheck shell=bash
# An image on its way to the registry: an OCI layout in WORK/NAME, with a manifest for each processor and an index of them.

INDEX=application/vnd.oci.image.index.v1+json

descriptor() { oras manifest fetch --descriptor --oci-layout "$WORK/$1:$2"; }
digest() { descriptor "$@" | jq -r .digest; }
architectures() { jq -r '.manifests[].platform.architecture' "$WORK/$1.index"; }

# image_prepare NAME FOLDER…: each folder has the archives of one platform.
image_prepare() {
  local name=$1 folder arch
  shift
  for folder; do
    arch=$(skopeo inspect --config "docker-archive:$folder/$name.tar" | jq -r .architecture)
    skopeo copy -q "docker-archive:$folder/$name.tar" "oci:$WORK/$name:$arch"
    ln -s "$folder/$name.tar" "$WORK/$name-$arch.tar"
    descriptor "$name" "$arch" | jq --arg arch "$arch" '{mediaType, digest, size, platform: {os: "linux", architecture: $arch}}' >>"$WORK/$name.manifests"
  done
  jq -cs --arg type "$INDEX" '{schemaVersion: 2, mediaType: $type, manifests: sort_by(.platform.architecture)}' "$WORK/$name.manifests" >"$WORK/$name.index"
  oras manifest push --oci-layout "$WORK/$name:$VERSION" "$WORK/$name.index" >/dev/null
}

image_check() {
  local there
  there=$(published "$REGISTRY/entente-$1")
  if [ -n "$there" ] && [ "$there" != "$(digest "$1" "$VERSION")" ]; then refuse_overwrite "$REGISTRY/entente-$1"; fi
}

# image_describe NAME: writes the SBOM and the provenance for each processor.
image_describe() {
  local name=$1 arch
  for arch in $(architectures "$name"); do
    SYFT_CHECK_FOR_APP_UPDATE=false SYFT_FILE_METADATA_SELECTION=none SYFT_RELATIONSHIPS_PACKAGE_FILE_OWNERSHIP=false \
      syft scan "docker-archive:$WORK/$name-$arch.tar" --source-name "$REGISTRY/entente-$name" --source-version "$VERSION" \
      --override-default-catalogers dpkg-db-cataloger,rust-cargo-lock-cataloger,erlang-otp-application-cataloger --select-catalogers=-file \
      -o "spdx-json=$OUT/entente-$name-$arch.spdx.json"
    skopeo inspect --config "oci:$WORK/$name:$arch" |
      jq -f "$HERE/publish/provenance.jq" --arg target "$name" --arg name "$REGISTRY/entente-$name" --arg digest "$(digest "$name" "$arch")" \
        >"$OUT/entente-$name-$arch.provenance.json"
  done
}

# attach IMAGE TYPE FILE…: unless an earlier run has.
attach() {
  local image=$1 type=$2 count file files=()
  shift 2
  count=$(oras discover --artifact-type "$type" --format json "$image" | jq '.manifests // .referrers | length')
  if [ "$count" != 0 ]; then return; fi
  for file; do files+=("${file##*/}:$type"); done
  (cd "$OUT" && oras attach --no-tty --artifact-type "$type" "$image" "${files[@]}" >/dev/null)
}

image_push() {
  local name=$1 image=$REGISTRY/entente-$1:$VERSION
  oras cp --no-tty --from-oci-layout "$WORK/$name:$VERSION" "$image" >/dev/null
  attach "$image" application/spdx+json "$OUT/entente-$name"-*.spdx.json
  attach "$image" application/vnd.in-toto+json "$OUT/entente-$name"-*.provenance.json
  echo "$image@$(digest "$name" "$VERSION")" | tee -a "$OUT/images.txt"
}
