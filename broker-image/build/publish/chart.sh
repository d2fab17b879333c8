# shellcheck shell=bash
# The chart and the examples, with the names of the published images.

# rename_images FILE…
rename_images() {
  local file
  for file; do
    sed -E -e "/repository: localhost\/entente-/,/tag:/s|tag: dev\$|tag: \"$VERSION\"|" \
      -e "s#localhost/(entente-(operator|broker|apps)):dev#$REGISTRY/\\1:$VERSION#g" \
      -e "s#repository: localhost/entente-#repository: $REGISTRY/entente-#" "$file" >"$WORK/renamed"
    cat "$WORK/renamed" >"$file"
  done
}

examples_prepare() {
  local file
  cp -R "$ROOT/examples" "$OUT/examples"
  # The source of the image.
  rm -r "$OUT/examples/apps"
  find "$OUT/examples" -name '*.yaml' -o -name '*.md' | while read -r file; do rename_images "$file"; done
}

chart_prepare() {
  local name
  cp -R "$ROOT/charts/entente" "$WORK/chart"
  rename_images "$WORK/chart/values.yaml"
  helm package "$WORK/chart" --version "$VERSION" --app-version "$VERSION" -d "$OUT" >/dev/null
  helm template entente "$OUT/entente-$VERSION.tgz" >"$WORK/rendered"
  for name in operator broker; do
    grep -qF "$REGISTRY/entente-$name:$VERSION" "$WORK/rendered" ||
      die "the packed chart does not name the image of the $name: adapt rename_images in ${BASH_SOURCE[0]} to values.yaml"
  done
}

# Compares the files: two packages of the same chart differ in their times.
chart_check() {
  local repository=$REGISTRY/charts/entente layer
  CHART_THERE=$(published "$repository")
  if [ -z "$CHART_THERE" ]; then return; fi
  layer=$(oras manifest fetch "$repository@$CHART_THERE" | jq -r '.layers[0].digest')
  mkdir "$WORK/theirs" "$WORK/ours"
  oras blob fetch --no-tty -o - "$repository@$layer" | tar xz -C "$WORK/theirs"
  tar xzf "$OUT/entente-$VERSION.tgz" -C "$WORK/ours"
  diff -r "$WORK/theirs" "$WORK/ours" >/dev/null || refuse_overwrite "$repository"
}

chart_push() {
  if [ -z "$CHART_THERE" ]; then
    helm push --registry-config "${DOCKER_CONFIG:-$HOME/.docker}/config.json" "$OUT/entente-$VERSION.tgz" "oci://$REGISTRY/charts" >"$WORK/answer" 2>&1 ||
      die "the chart cannot be pushed: $(cat "$WORK/answer")"
  fi
  echo "oci://$REGISTRY/charts/entente --version $VERSION"
}
