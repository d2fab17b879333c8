#!/usr/bin/env bash
# registry.sh start DIR ADDRESS:PORT NAME | stop DIR
#
# A private registry with TLS and a password, for tests. Its certificate is for NAME and ADDRESS; the user is USER, with the password PASSWORD.
# Clients take SSL_CERT_FILE=DIR/ca.crt and DOCKER_CONFIG=DIR. What was pushed stays in DIR/data.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# certificates ADDRESS NAME
certificates() {
  local new=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7)
  {
    "${new[@]}" -subj "/CN=Test registry authority" -keyout ca.key -out ca.crt &&
      "${new[@]}" -subj "/CN=$2" -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key \
        -addext "subjectAltName=DNS:$2,IP:$1" -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=serverAuth
  } 2>openssl.log || die "no certificate for $2 and $1: $(cat openssl.log)"
}

start() {
  local listen=$2 name=$3 address=${2%:*} port=${2##*:} tool
  for tool in openssl curl jq; do need "$tool" "$tool"; done
  unpack docker-registry
  mkdir -p "$1"
  cd "$1"
  if server_runs registry; then die "a registry runs in $1 already: registry.sh stop $1"; fi
  certificates "$address" "$name"
  # bcrypt at its lowest cost: the registry works it out for each request.
  perl -e 'print "USER:", crypt("PASSWORD", q($2b$04$) . "." x 22), "\n"' >htpasswd
  jq -n '{auths: [$ARGS.positional[] | ., rtrimstr(":443") | {(.): {auth: ("USER:PASSWORD" | @base64)}}] | add}' \
    --args "$name" "$name:$port" "$listen" >config.json
  cat >registry.yaml <<END
version: 0.1
log: {level: warn}
storage: {filesystem: {rootdirectory: "$PWD/data"}, delete: {enabled: true}}
http: {addr: "$listen", tls: {certificate: tls.crt, key: tls.key}}
auth: {htpasswd: {realm: test, path: htpasswd}}
END
  # It would take variables REGISTRY_… for settings.
  server_start registry env -i "$CACHE/debian/docker-registry/usr/bin/docker-registry" serve registry.yaml
  server_wait registry curl -sf -m 5 --noproxy '*' --cacert ca.crt -u USER:PASSWORD "https://$listen/v2/"
}

case ${1:-}/$# in
  start/4) start "$2" "$3" "$4" ;;
  stop/2) server_stop "$2/registry" ;;
  *) usage ;;
esac
