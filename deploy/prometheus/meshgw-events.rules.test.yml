# promtool test rules meshgw-events.rules.test.yml
rule_files: [meshgw-events.rules.yml]
evaluation_interval: 15s

tests:
  - interval: 15s
    input_series:
      - {series: 'up{job="meshgw-events", instance="a"}', values: '1x4 0x20'}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: MeshgwEventsDown}
      - eval_time: 2m30s
        alertname: MeshgwEventsDown
        exp_alerts:
          - exp_labels: {severity: warning, job: meshgw-events, instance: a}
            exp_annotations:
              summary: "Prometheus cannot scrape meshgw-events at a."
              next: "look at its log there; other copies do its work meanwhile"

  - interval: 15s
    input_series:
      - {series: 'meshgw_events_broker_up{instance="a"}', values: '1x4 0x20'}
      - {series: 'meshgw_events_broker_up{instance="b"}', values: '1x12 0x12'}
    alert_rule_test:
      - {eval_time: 3m, alertname: MeshgwEventsBrokerAway} # b still reaches it
      - eval_time: 5m
        alertname: MeshgwEventsBrokerAway
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No copy of meshgw-events reaches the broker: clients get 503, and nothing is delivered."
              next: "the log of meshgw-events has the reason"

  - interval: 15s
    input_series:
      - {series: 'meshgw_events_broker_up{instance="a"}', values: '1x20 0x10'}
      - {series: 'meshgw_events_subscription_up{instance="a", topic="orders"}', values: '1x4 0x26'}
    alert_rule_test:
      - {eval_time: 1m45s, alertname: MeshgwEventsSubscriptionDown}
      - eval_time: 3m
        alertname: MeshgwEventsSubscriptionDown
        exp_alerts:
          - exp_labels: {severity: critical, topic: orders}
            exp_annotations:
              summary: "No replica receives the events of topic orders, although the broker answers."
              next: "the log of meshgw-events has the reason"
      - {eval_time: 7m, alertname: MeshgwEventsSubscriptionDown} # MeshgwEventsBrokerAway takes over

  - interval: 15s
    input_series:
      - {series: 'meshgw_events_published_total{instance="a"}', values: '0+90x60'}
      - {series: 'meshgw_events_unpublished_total{instance="a"}', values: '0x20 0+30x40'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MeshgwEventsUnpublished}
      - eval_time: 15m
        alertname: MeshgwEventsUnpublished
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Clients have to send 2 events/s again, because the broker does not take them."
              next: "check the broker's disk, memory and replicas; the responses to clients have the reason"

  - interval: 15s
    input_series:
      - {series: 'meshgw_events_paused{instance="a", topic="orders"}', values: '1x40'}
      - {series: 'meshgw_events_paused{instance="b", topic="orders"}', values: '1x40'}
      - {series: 'meshgw_events_oldest_seconds{instance="a", topic="orders"}', values: '0+15x40'}
      - {series: 'meshgw_events_dead_letters{instance="a", topic="orders"}', values: '0x20 3x20'}
      - {series: 'meshgw_events_dead_letters{instance="b", topic="orders"}', values: '0x20 3x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: MeshgwEventsPaused}
      - {eval_time: 4m, alertname: MeshgwEventsLate}
      - {eval_time: 4m, alertname: MeshgwEventsDeadLetters}
      - eval_time: 6m
        alertname: MeshgwEventsPaused
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders}
            exp_annotations:
              summary: "The service for topic orders has taken no events for five minutes; they wait."
              next: "the log of meshgw-events has what the service answers"
      - eval_time: 7m
        alertname: MeshgwEventsLate
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders}
            exp_annotations:
              summary: "Topic orders has an event that has waited for 7m 0s."
              next: "the service is away, or too slow: compare meshgw_events_waiting with the rate of meshgw_events_delivered_total"
      - eval_time: 7m
        alertname: MeshgwEventsDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, topic: orders}
            exp_annotations:
              summary: "Topic orders has 3 dead letters."
              next: "meshgw-events letters show orders says why; then retry or drop them"

  - interval: 1m
    input_series:
      - {series: 'meshgw_events_lost_total{topic="orders"}', values: '399x90'}
      - {series: 'meshgw_events_lost_total{topic="clicks"}', values: '0x90'}
    alert_rule_test:
      - eval_time: 1m
        alertname: MeshgwEventsLost
        exp_alerts:
          - exp_labels: {severity: critical, topic: orders}
            exp_annotations:
              summary: "Kafka has deleted events of topic orders before they were delivered."
              next: "the log of meshgw-events has their offsets; raise the topic's retention"
      - {eval_time: 70m, alertname: MeshgwEventsLost}
