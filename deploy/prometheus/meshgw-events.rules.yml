# Alerts for meshgw-events. Prometheus scrapes /metrics of its HTTP port; the job is called meshgw-events.
groups:
  - name: meshgw-events
    interval: 15s
    rules:
      - alert: MeshgwEventsDown
        expr: up{job="meshgw-events"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape meshgw-events at {{ $labels.instance }}."
          next: "look at its log there; other copies do its work meanwhile"

      - alert: MeshgwEventsBrokerAway
        expr: max(meshgw_events_broker_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No copy of meshgw-events reaches the broker: clients get 503, and nothing is delivered."
          next: "the log of meshgw-events has the reason"

      - alert: MeshgwEventsSubscriptionDown
        expr: max by (topic) (meshgw_events_subscription_up) == 0 and on () max(meshgw_events_broker_up) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No replica receives the events of topic {{ $labels.topic }}, although the broker answers."
          next: "the log of meshgw-events has the reason"

      - alert: MeshgwEventsUnpublished
        expr: |
          sum(rate(meshgw_events_unpublished_total[5m]))
            > 0.05 * sum(rate(meshgw_events_published_total[5m]) + rate(meshgw_events_unpublished_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Clients have to send {{ $value | humanize }} events/s again, because the broker does not take them."
          next: "check the broker's disk, memory and replicas; the responses to clients have the reason"

      - alert: MeshgwEventsPaused
        expr: min by (topic) (meshgw_events_paused) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The service for topic {{ $labels.topic }} has taken no events for five minutes; they wait."
          next: "the log of meshgw-events has what the service answers"

      - alert: MeshgwEventsLate
        expr: max by (topic) (meshgw_events_oldest_seconds) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Topic {{ $labels.topic }} has an event that has waited for {{ $value | humanizeDuration }}."
          next: "the service is away, or too slow: compare meshgw_events_waiting with the rate of meshgw_events_delivered_total"

      - alert: MeshgwEventsDeadLetters
        expr: max by (topic) (meshgw_events_dead_letters) > 0
        labels: {severity: warning}
        annotations:
          summary: "Topic {{ $labels.topic }} has {{ $value }} dead letters."
          next: "meshgw-events letters show {{ $labels.topic }} says why; then retry or drop them"

      # A replica often finds the loss as it starts, before its first scrape, so the alert does not wait for an increase.
      - alert: MeshgwEventsLost
        expr: sum by (topic) (meshgw_events_lost_total unless meshgw_events_lost_total == meshgw_events_lost_total offset 1h) > 0
        labels: {severity: critical}
        annotations:
          summary: "Kafka has deleted events of topic {{ $labels.topic }} before they were delivered."
          next: "the log of meshgw-events has their offsets; raise the topic's retention"
