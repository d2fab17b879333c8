# Alert rules of Prometheus, on the operator's own metrics. What to do about each alert: docs/monitoring.md.
groups:
  - name: entente
    rules:
      - alert: EntenteOperatorDown
        expr: absent(entente_leader == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No replica of the operator leads: nothing is reconciled, scaled or failed over"
          description: "Messages still flow. Look at the operator's pods: kubectl get pods -A -l app.kubernetes.io/component=operator"
      - alert: EntenteSendersBlocked
        expr: entente_resource_condition{kind="Broker", type="Ready", reason="ResourceAlarm"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The Broker {{ $labels.resource_namespace }}/{{ $labels.name }} blocks all senders: memory or disk is short"
          description: "Let consumers catch up, or raise storage.size or the memory limit of the Broker."
      - alert: EntenteQuorumAtRisk
        expr: max by (kind, resource_namespace, name) (entente_resource_condition{kind="Broker", type="QuorumSafe", reason!="SingleNode"}) == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The next failure stops queues of the Broker {{ $labels.resource_namespace }}/{{ $labels.name }}"
          description: "A node is down, or a queue lacks members: kubectl -n {{ $labels.resource_namespace }} describe brokers.entente.dev {{ $labels.name }}"
      - alert: EntenteNotReady
        expr: max by (kind, resource_namespace, name) (entente_resource_condition{type="Ready", reason!="ResourceAlarm"}) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.resource_namespace }}/{{ $labels.name }} is not Ready"
          description: "The condition Ready says why, and what to do: kubectl -n {{ $labels.resource_namespace }} describe {{ $labels.kind }}.entente.dev {{ $labels.name }}"
      - alert: EntenteBrokerOverloaded
        expr: max by (kind, resource_namespace, name) (entente_resource_condition{kind="Broker", type="Overloaded"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The nodes of the Broker {{ $labels.resource_namespace }}/{{ $labels.name }} lack CPU time or memory"
          description: "The condition Overloaded says which. Raise resources of the Broker, or slow down the busiest senders."
      - alert: EntenteVolumesNotGrown
        expr: max by (kind, resource_namespace, name) (entente_resource_condition{kind="Broker", type="VolumesGrown"}) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Volumes of the Broker {{ $labels.resource_namespace }}/{{ $labels.name }} are smaller than declared"
          description: "The condition VolumesGrown has the word of the storage driver."
      - alert: EntenteCertificateExpires
        expr: max by (kind, resource_namespace, name) (entente_resource_condition{kind="Broker", type="CertificateExpiring"}) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of the Broker {{ $labels.resource_namespace }}/{{ $labels.name }} expires within two weeks"
          description: "It is your own. The condition CertificateExpiring names its Secret and the day. No client connects after that."
      - alert: EntenteMessagesNotReceived
        expr: entente_queue_messages{state="ready"} > 0 and on (kind, resource_namespace, name) entente_queue_consumers == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Nobody receives from {{ $labels.kind }} {{ $labels.resource_namespace }}/{{ $labels.name }}, where {{ $value }} messages wait"
          description: "Start its consumers. If it has spec.scaling, status.scaling says why they do not run."
      - alert: EntenteBacklogGrows
        expr: min_over_time(entente_queue_messages{state="ready"}[30m]) > 1000 and deriv(entente_queue_messages{state="ready"}[30m]) > 0 and on (kind, resource_namespace, name) entente_queue_consumers > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The backlog of {{ $labels.kind }} {{ $labels.resource_namespace }}/{{ $labels.name }} keeps growing, though it has consumers"
          description: "Run more consumers or quicker ones. If it has spec.scaling, status.scaling says what holds more replicas back."
      - alert: EntenteDeadLetters
        expr: entente_queue_messages{state="dead"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.kind }} {{ $labels.resource_namespace }}/{{ $labels.name }} has {{ $value }} dead letters"
          description: "Its consumers failed to process them. Find out why, then send them back or remove them."
      - alert: EntenteContractVersionEnds
        expr: entente_contract_days_to_sunset < 7
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Version {{ $labels.version }} of the ServiceContract {{ $labels.contract }} ends in less than a week"
          description: "Who still uses it: kubectl get subscriptions.entente.dev,clients.entente.dev -A -o wide"
