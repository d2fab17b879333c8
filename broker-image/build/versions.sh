# shellcheck shell=bash
# The part of test.sh about the releases of RabbitMQ that the image builds on. Empty folders stand in for them.
# shellcheck disable=SC2154  # variables of test.sh

# home_of VERSION [FOLDER]
home_of() {
  local root
  root=$(mktemp -d -p "$WORK")
  mkdir -p "$root/${2:-opt/rabbitmq}/plugins/rabbit-$1"
  "$HERE/../image/rabbitmq-home" "$root"
}

# fails_with TEXT COMMAND…
fails_with() {
  local said
  if said=$("${@:2}" 2>&1); then return 1; fi
  echo "$said"
  [[ $said = *"$1"* ]]
}

# plugin_calling EXPRESSION: builds a plugin of one function, on node 0.
plugin_calling() {
  # shellcheck disable=SC2016  # of the inner shell
  node_exec 0 ERL_LIBS=/opt/rabbitmq/plugins sh -ec '
    cd "$(mktemp -d)"
    cat >build.escript
    mkdir -p rabbitmq_p/src
    echo "{application, p, [{vsn, \"1\"}]}." >rabbitmq_p/src/p.app.src
    echo "-module(p). -export([f/0]). f() -> $0." >rabbitmq_p/src/p.erl
    escript build.escript . out' "$1" <"$HERE/../plugins/build.escript"
}

part_versions() {
  local version
  for version in 4.3.6 4.3.10 4.3.6+2.gabc 4.4.0 4.4.12; do check "$version is accepted" home_of "$version"; done
  check "also where Debian has it" home_of 4.4.1 usr/lib/rabbitmq/lib/rabbitmq_server-4.4.1
  for version in 3.13.7 4.2.9 4.3.0 4.3.5 4.5.0 4.40.0 5.0.0; do
    check "$version is refused" fails_with "has RabbitMQ $version; Entente needs RabbitMQ 4.3.6 up to 4.4.x" home_of "$version"
  done
  check "an image without RabbitMQ is refused" fails_with "has no RabbitMQ" home_of 4.3.6 elsewhere

  cluster
  check "a plugin that calls what RabbitMQ has is built" plugin_calling 'rabbit_misc:version()'
  check "one that calls what it lacks is not" fails_with "rabbit_misc:version/1, called by p" plugin_calling 'rabbit_misc:version(1)'
}
