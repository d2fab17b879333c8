# shellcheck shell=bash
# What publish.sh asks the registry before it pushes.

# check_access REPOSITORY: only an upload shows the right to push. These few bytes get no name, and the registry collects them as garbage.
check_access() {
  # New each time: what the registry has already is not uploaded.
  echo "$(date) $RANDOM" >"$WORK/probe"
  oras blob push --no-tty "$1" "$WORK/probe" >/dev/null ||
    die "cannot push to $1: see above. Log in with 'docker login ${REGISTRY%%/*}'; name a private certificate authority in SSL_CERT_FILE"
}

# published REPOSITORY: prints the digest of VERSION, or nothing if there is none. Any other answer is not taken for "none".
published() {
  oras resolve "$1:$VERSION" 2>"$WORK/answer" || grep -q ': not found$' "$WORK/answer" ||
    die "cannot find out whether $1:$VERSION exists: $(cat "$WORK/answer")"
}

refuse_overwrite() { die "$1:$VERSION exists with other content, and nothing was published. Choose another VERSION"; }
