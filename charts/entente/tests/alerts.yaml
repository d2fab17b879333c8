# Tests of the alert rules, for `promtool test rules`: each alert is raised by what it is about, and by nothing on a healthy cluster.
rule_files: [../alerts/entente.yaml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster is quiet, planned work of some minutes and a short backlog among it
    interval: 1m
    input_series:
      - {series: 'entente_leader{pod="a"}', values: '1x90'}
      - {series: 'entente_leader{pod="b"}', values: '0x90'}
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="main",type="Ready",reason="Ready"}', values: '1x30 _x5 1x55'}
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="main",type="Ready",reason="NodesMissing"}', values: '_x31 0x4 _x55'}
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="one",type="QuorumSafe",reason="SingleNode"}', values: '0x90'}
      - {series: 'entente_queue_messages{kind="Queue",resource_namespace="shop",name="orders",state="ready"}', values: '0x30 5000x8 0x50'}
      - {series: 'entente_queue_messages{kind="Queue",resource_namespace="shop",name="orders",state="dead"}', values: '0x90'}
      - {series: 'entente_queue_consumers{kind="Queue",resource_namespace="shop",name="orders"}', values: '2x90'}
      - {series: 'entente_contract_days_to_sunset{namespace="shop",contract="orders",version="v1"}', values: '80x90'}
    alert_rule_test:
      - {eval_time: 37m, alertname: EntenteNotReady}
      - {eval_time: 37m, alertname: EntenteMessagesNotReceived}
      - {eval_time: 37m, alertname: EntenteBacklogGrows}
      - {eval_time: 90m, alertname: EntenteOperatorDown}
      - {eval_time: 90m, alertname: EntenteSendersBlocked}
      - {eval_time: 90m, alertname: EntenteQuorumAtRisk}
      - {eval_time: 90m, alertname: EntenteNotReady}
      - {eval_time: 90m, alertname: EntenteBrokerOverloaded}
      - {eval_time: 90m, alertname: EntenteVolumesNotGrown}
      - {eval_time: 90m, alertname: EntenteCertificateExpires}
      - {eval_time: 90m, alertname: EntenteDeadLetters}
      - {eval_time: 90m, alertname: EntenteContractVersionEnds}

  - name: no replica leads
    interval: 1m
    input_series:
      - {series: 'entente_leader{pod="a"}', values: '1x5 _x10'}
      - {series: 'entente_leader{pod="b"}', values: '0x15'}
    alert_rule_test:
      - eval_time: 15m
        alertname: EntenteOperatorDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No replica of the operator leads: nothing is reconciled, scaled or failed over"
              description: "Messages still flow. Look at the operator's pods: kubectl get pods -A -l app.kubernetes.io/component=operator"

  - name: a Broker in trouble, each trouble with its own alert
    interval: 1m
    input_series:
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="main",type="Ready",reason="ResourceAlarm"}', values: '0x60'}
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="main",type="QuorumSafe",reason="NodesMissing"}', values: '0x20 _x40'}
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="main",type="QuorumSafe",reason="MembersMissing"}', values: '_x21 0x39'}
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="main",type="Overloaded",reason="SlowAnswers"}', values: '1x60'}
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="main",type="VolumesGrown",reason="GrowthRefused"}', values: '0x60'}
      - {series: 'entente_resource_condition{kind="Broker",resource_namespace="mq",name="main",type="CertificateExpiring",reason="ExpiresSoon"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 2m
        alertname: EntenteSendersBlocked
        exp_alerts:
          - exp_labels: {severity: critical, kind: Broker, resource_namespace: mq, name: main, type: Ready, reason: ResourceAlarm}
            exp_annotations:
              summary: "The Broker mq/main blocks all senders: memory or disk is short"
              description: "Let consumers catch up, or raise storage.size or the memory limit of the Broker."
      # A cause that changes does not begin anew.
      - eval_time: 25m
        alertname: EntenteQuorumAtRisk
        exp_alerts:
          - exp_labels: {severity: critical, kind: Broker, resource_namespace: mq, name: main}
            exp_annotations:
              summary: "The next failure stops queues of the Broker mq/main"
              description: "A node is down, or a queue lacks members: kubectl -n mq describe brokers.entente.dev main"
      - eval_time: 25m
        alertname: EntenteBrokerOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, kind: Broker, resource_namespace: mq, name: main}
            exp_annotations:
              summary: "The nodes of the Broker mq/main lack CPU time or memory"
              description: "The condition Overloaded says which. Raise resources of the Broker, or slow down the busiest senders."
      - eval_time: 25m
        alertname: EntenteVolumesNotGrown
        exp_alerts:
          - exp_labels: {severity: warning, kind: Broker, resource_namespace: mq, name: main}
            exp_annotations:
              summary: "Volumes of the Broker mq/main are smaller than declared"
              description: "The condition VolumesGrown has the word of the storage driver."
      - eval_time: 25m
        alertname: EntenteCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, kind: Broker, resource_namespace: mq, name: main}
            exp_annotations:
              summary: "The certificate of the Broker mq/main expires within two weeks"
              description: "It is your own. The condition CertificateExpiring names its Secret and the day. No client connects after that."
      # It has an alert that says more.
      - {eval_time: 25m, alertname: EntenteNotReady}

  - name: an object that is not Ready
    interval: 1m
    input_series:
      - {series: 'entente_resource_condition{kind="Client",resource_namespace="shop",name="web",type="Ready",reason="AccessNotGranted"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: EntenteNotReady}
      - eval_time: 11m
        alertname: EntenteNotReady
        exp_alerts:
          - exp_labels: {severity: warning, kind: Client, resource_namespace: shop, name: web}
            exp_annotations:
              summary: "Client shop/web is not Ready"
              description: "The condition Ready says why, and what to do: kubectl -n shop describe Client.entente.dev web"

  - name: messages that nobody receives, that become more, and that died
    interval: 1m
    input_series:
      - {series: 'entente_queue_messages{kind="Queue",resource_namespace="shop",name="idle",state="ready"}', values: '3x60'}
      - {series: 'entente_queue_consumers{kind="Queue",resource_namespace="shop",name="idle"}', values: '0x60'}
      - {series: 'entente_queue_messages{kind="Subscription",resource_namespace="shop",name="busy",state="ready"}', values: '2000+100x60'}
      - {series: 'entente_queue_messages{kind="Subscription",resource_namespace="shop",name="busy",state="dead"}', values: '0x30 4x30'}
      - {series: 'entente_queue_consumers{kind="Subscription",resource_namespace="shop",name="busy"}', values: '2x60'}
    alert_rule_test:
      - eval_time: 50m
        alertname: EntenteMessagesNotReceived
        exp_alerts:
          - exp_labels: {severity: warning, kind: Queue, resource_namespace: shop, name: idle, state: ready}
            exp_annotations:
              summary: "Nobody receives from Queue shop/idle, where 3 messages wait"
              description: "Start its consumers. If it has spec.scaling, status.scaling says why they do not run."
      - eval_time: 50m
        alertname: EntenteBacklogGrows
        exp_alerts:
          - exp_labels: {severity: warning, kind: Subscription, resource_namespace: shop, name: busy, state: ready}
            exp_annotations:
              summary: "The backlog of Subscription shop/busy keeps growing, though it has consumers"
              description: "Run more consumers or quicker ones. If it has spec.scaling, status.scaling says what holds more replicas back."
      - eval_time: 50m
        alertname: EntenteDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, kind: Subscription, resource_namespace: shop, name: busy, state: dead}
            exp_annotations:
              summary: "Subscription shop/busy has 4 dead letters"
              description: "Its consumers failed to process them. Find out why, then send them back or remove them."

  - name: a version of a contract is about to end
    interval: 1m
    input_series:
      - {series: 'entente_contract_days_to_sunset{exported_namespace="shop",contract="orders",version="v1"}', values: '6x80'}
    alert_rule_test:
      - eval_time: 70m
        alertname: EntenteContractVersionEnds
        exp_alerts:
          - exp_labels: {severity: warning, exported_namespace: shop, contract: orders, version: v1}
            exp_annotations:
              summary: "Version v1 of the ServiceContract orders ends in less than a week"
              description: "Who still uses it: kubectl get subscriptions.entente.dev,clients.entente.dev -A -o wide"
