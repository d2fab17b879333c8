# shellcheck shell=bash
# Sourced by run.sh: the faults of the drill. NAME injects one, in $NAMESPACE; NAME_is_fixed tells whether it is over.

# shellcheck source=../clients/service.sh
. "$ROOT/e2e/clients/service.sh"
LABEL=entente.dev/drill
# Each with its alert, and with the word by which `status` names its cause.
# shellcheck disable=SC2034  # read by run.sh
FAULTS='
dead_letters      EntenteDeadLetters          DeadLetters
stopped_worker    EntenteMessagesNotReceived  NoConsumer
missing_queue     EntenteNotReady             ordres
paused_scaling    EntenteMessagesNotReceived  Paused
slow_worker       EntenteBacklogGrows         Maximum
wrong_target      EntenteMessagesNotReceived  TargetNotFound
ending_contract   EntenteContractVersionEnds  VersionDeprecated
missing_right     EntenteMessagesNotReceived  Receive
old_certificate   EntenteCertificateExpires   expires
little_memory     EntenteSendersBlocked       ResourceAlarm
cordoned_machine  EntenteQuorumAtRisk         Unschedulable
stopped_operator  EntenteOperatorDown         scaled to 0
'

# Undoes whatever a fault has left.
restore() {
  # shellcheck disable=SC2086  # a list
  kubectl uncordon $NODES
  kubectl -n "$SYSTEM" scale deployment entente-operator --current-replicas=0 --replicas=2 2>&1 || true
  kubectl delete namespaces -l "$LABEL" --wait=false
  kubectl -n "$SYSTEM" delete brokers.entente.dev,secrets -l "$LABEL"
  kubectl -n "$SYSTEM" delete persistentvolumeclaims -l entente.dev/broker=edge
} >/dev/null

in_namespace() { kubectl -n "$NAMESPACE" "$@"; }
# declare_object KIND NAME SPEC [NAMESPACE]
declare_object() { object "$LABEL" "$1" "$2" "${4:-$NAMESPACE}" "$3" | kubectl apply -f -; }
# holds KIND NAME NAMESPACE FILTER
holds() { kubectl -n "$3" get "$1.entente.dev" "$2" -o json | jq -e "$4" >/dev/null; }
is_drained() { holds queues orders "$NAMESPACE" '.status.backlog | .ready == 0 and (.deadLettered // 0) == 0'; }

# service SPEC [VERBS]: the Queue orders and its Client.
service() {
  declare_object Queue orders "$1"
  declare_object Client service "{access: [{name: orders, queueRef: {name: orders}, verbs: [${2:-Send, Receive}]}]}"
  wait_ready client service "$NAMESPACE" 60
}

# pod ARGUMENT…: prints the spec of a pod that runs the example app.
pod() {
  jq -cn '{terminationGracePeriodSeconds: 1, volumes: [{name: "broker", secret: {secretName: "service-binding"}}],
    containers: [{name: "app", image: "localhost/entente-apps:dev", volumeMounts: [{name: "broker", mountPath: "/bindings/broker"}],
      command: (["entente-apps"] + $ARGS.positional + ["--binding", "/bindings/broker", "--address", "/queues/orders"])}]}' --args -- "$@"
}

# worker REPLICAS [ARGUMENT…]
worker() {
  pod consume --credit 1 "${@:2}" | jq --argjson replicas "$1" '{apiVersion: "apps/v1", kind: "Deployment", metadata: {name: "worker"},
    spec: {replicas: $replicas, selector: {matchLabels: {app: "worker"}}, template: {metadata: {labels: {app: "worker"}}, spec: .}}}' | in_namespace create -f -
}

# produce COUNT [ARGUMENT…]
produce() {
  pod produce --count "$@" | jq '{apiVersion: "v1", kind: "Pod", metadata: {generateName: "producer-"}, spec: (. + {restartPolicy: "Never"})}' |
    in_namespace create -f -
}

# edge FIELDS: a second Broker, of one node.
edge() { declare_object Broker edge "{replicas: 1, storage: {size: 1Gi}, $1}" "$SYSTEM"; }

dead_letters() { service '{}'; worker 1 --reject 20; produce 50; }
dead_letters_is_fixed() { is_drained; }

stopped_worker() { service '{}'; worker 0; produce 50; }
stopped_worker_is_fixed() { is_drained; }

missing_queue() {
  declare_object Queue orders '{}'
  declare_object Client service '{access: [{name: orders, queueRef: {name: ordres}, verbs: [Send]}]}'
}
missing_queue_is_fixed() { ready client service "$NAMESPACE"; }

paused_scaling() {
  service '{scaling: {targetRef: {name: worker}, minReplicas: 1, messagesPerReplica: 100}}'
  worker 1
  in_namespace wait queues.entente.dev orders --for=jsonpath='{.status.scaling.desiredReplicas}=1'
  in_namespace scale deployment worker --replicas=0
  in_namespace wait pods -l app=worker --for=delete || true
  produce 50
}
paused_scaling_is_fixed() { is_drained; }

slow_worker() {
  service '{scaling: {targetRef: {name: worker}, maxReplicas: 1, messagesPerReplica: 100}}'
  worker 1 --delay 50ms
  produce 1100
  produce 20000 --rate 25
}
slow_worker_is_fixed() { holds queues orders "$NAMESPACE" '.status.backlog | .ready < 1000 and .consumers > 1'; }

wrong_target() { service '{scaling: {targetRef: {name: workers}, messagesPerReplica: 100}}'; worker 0; produce 50; }
wrong_target_is_fixed() { is_drained; }

ending_contract() {
  local messages="messages: [{operation: placed, format: JsonSchema, schema: '{}'}]"
  contract() {
    declare_object ServiceContract orders "{owner: team orders, lifecycle: {minimumDeprecationNotice: 1h}, operations: [{name: placed, action: Send}],
      versions: [{name: v1, $messages, $1}, {name: v2, $messages, desiredState: Active}]}"
    wait_ready servicecontract orders "$NAMESPACE" 60
  }
  contract 'desiredState: Active'
  declare_object Subscription mail '{contractRef: {name: orders, version: v1, operation: placed}}'
  wait_ready subscription mail "$NAMESPACE" 60
  contract "desiredState: Deprecated, successor: v2, reason: v2 replaces it, sunsetAt: '$(date -u -d '+2 days' +%FT%TZ)'"
}
ending_contract_is_fixed() { holds subscriptions mail "$NAMESPACE" '.spec.contractRef.version == "v2"' && ready subscription mail "$NAMESPACE"; }

missing_right() { service '{}' Send; worker 1; produce 50; }
missing_right_is_fixed() { is_drained; }

# The company's next certificate waits in a Secret beside the one in use.
old_certificate() (
  cd "$(mktemp -d)" || exit
  key=(-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes)
  names=$(printf 'DNS:%s,' {edge,'*.edge-nodes'}".$SYSTEM.svc"{,.cluster.local})
  openssl req -x509 "${key[@]}" -subj /CN=company -days 365 -keyout ca.key -out ca.crt 2>&1
  for secret in edge-certificate:3 edge-certificate-renewed:90; do
    openssl req -x509 "${key[@]}" -subj /CN=edge -days "${secret#*:}" -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt \
      -addext basicConstraints=CA:FALSE -addext "subjectAltName=${names%,}" 2>&1
    kubectl -n "$SYSTEM" create secret generic "${secret%:*}" --from-file={tls.crt,tls.key,ca.crt}
    kubectl -n "$SYSTEM" label secret "${secret%:*}" "$LABEL=true"
  done
  edge 'tls: {mode: Secret, secretRef: {name: edge-certificate}}'
  rm -r "$PWD"
)
old_certificate_is_fixed() { ready broker edge "$SYSTEM" && holds brokers edge "$SYSTEM" 'all(.status.conditions[]; .type != "CertificateExpiring")'; }

little_memory() { edge 'resources: {limits: {memory: 180Mi}}'; }
little_memory_is_fixed() { ready broker edge "$SYSTEM"; }

cordoned_machine() {
  kubectl cordon "$(kubectl -n "$SYSTEM" get pod main-broker-2 -o jsonpath='{.spec.nodeName}')"
  kubectl -n "$SYSTEM" delete pod main-broker-2
}
cordoned_machine_is_fixed() { ready broker main "$SYSTEM"; }

stopped_operator() { kubectl -n "$SYSTEM" scale deployment entente-operator --replicas=0; }
stopped_operator_is_fixed() { is_quiet; }
