# shellcheck shell=bash
# The part of test.sh about a configuration that RabbitMQ refuses, and about features that are off after an upgrade.
# shellcheck disable=SC2154  # variables of test.sh

# refuses_config LINE CAUSE: a node with this line ends, and says why.
refuses_config() {
  echo "$1" >"$WORK/conf.d/20-mistake.conf"
  chmod a+r "$WORK/conf.d/20-mistake.conf"
  node_start 0
  check "a node with '$1' ends" until_true 60 ended 0
  check "and says why" log_says 0 "^entente: RabbitMQ refuses its configuration: $2"
}

# Prints a feature flag that this release can run without: each release makes some of the earlier ones required.
optional_flag() {
  eval_on 0 'Flags = rabbit_feature_flags:list(all),
    Needed = lists:append([maps:get(depends_on, Flag, []) || Flag <- maps:values(Flags)]),
    lists:max([Name || Name := #{stability := stable, provided_by := rabbit} <- Flags] -- Needed).' | tr -d "'"
}

flag() { [ "$(api 0 GET feature-flags | jq -r --arg name "$1" '.[] | select(.name == $name).state')" = "$2" ]; }

reported_off() { [ "$(api 0 GET entente/feature-flags | jq -r '.disabled | join(" ")')" = "$1" ]; }

part_config() {
  local n OFF
  cluster
  OFF=$(optional_flag)
  reset_all
  refuses_config 'consumer_timeuot = 1000' 'Conf file attempted to set unknown variable: consumer_timeuot$'
  refuses_config 'heartbeat = abc' 'Error transforming datatype for: heartbeat; "abc" cannot be converted'
  rm "$WORK/conf.d/20-mistake.conf"

  # As after an upgrade: nothing is on but what this release cannot do without.
  reset_all
  for n in 0 1 2; do node_start "$n" RABBITMQ_FEATURE_FLAGS=-"$OFF"; done
  timed "three nodes form one cluster" 90
  check "the feature $OFF is off" flag "$OFF" disabled
  check "and is reported" reported_off "$OFF"
  check "the operator can have it turned on" until_true 20 api 0 POST entente/feature-flags '{}'
  check "it is turned on" until_true 20 flag "$OFF" enabled
}
