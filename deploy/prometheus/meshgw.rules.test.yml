# promtool test rules meshgw.rules.test.yml
rule_files: [meshgw.rules.yml]
evaluation_interval: 15s

tests:
  - interval: 15s
    input_series:
      - {series: 'up{job="meshgw", instance="a"}', values: '1x4 0x20'} # dead since 1m at the earliest
    alert_rule_test:
      - {eval_time: 1m15s, alertname: MeshgwNodeDown}
      - eval_time: 1m45s
        alertname: MeshgwNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: meshgw, instance: a}
            exp_annotations:
              summary: "Prometheus cannot scrape node a."
              next: "run meshgw status on another node: it shows whether the node or only its admin port has failed"

  - interval: 15s
    input_series:
      - {series: 'meshgw_isolated{instance="a"}', values: '0x4 1x20'}
      - {series: 'meshgw_isolated{instance="b"}', values: '0x24'}
    alert_rule_test:
      - {eval_time: 1m15s, alertname: MeshgwIsolated}
      - eval_time: 2m
        alertname: MeshgwIsolated
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "Node a reaches less than half of the mesh; it keeps serving with the routes it has."
              next: "run meshgw doctor on this node and on another one: it names the broken connections"

  - interval: 15s
    input_series:
      - {series: 'meshgw_members{instance="a", region="eu", status="failed"}', values: '2x40'}
      - {series: 'meshgw_members{instance="a", region="eu", status="alive"}', values: '3x40'}
    alert_rule_test:
      - {eval_time: 45s, alertname: MeshgwMemberFailed}
      - eval_time: 75s
        alertname: MeshgwMemberFailed
        exp_alerts:
          - exp_labels: {severity: warning, region: eu}
            exp_annotations:
              summary: "2 nodes in region eu have failed."
              next: "meshgw status"

  - interval: 1m
    input_series:
      - {series: 'meshgw_drained_seconds{instance="a"}', values: '0 0 60 120+60x20'}
      - {series: 'meshgw_drained_seconds{instance="b"}', values: '0x25'}
    alert_rule_test:
      - {eval_time: 10m, alertname: MeshgwDrained}
      - eval_time: 17m
        alertname: MeshgwDrained
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Node a has been drained for 16m 0s and gets no new requests."
              next: "run meshgw undrain on this node, unless it is drained on purpose"

  - interval: 15s
    input_series:
      - {series: 'meshgw_region_unreachable{instance="a", region="us"}', values: '1x40'}
      - {series: 'meshgw_region_unreachable{instance="b", region="us"}', values: '1x40'}
      - {series: 'meshgw_region_unreachable{instance="b", region="apac"}', values: '1x4 stale'}
    alert_rule_test:
      - {eval_time: 1m, alertname: MeshgwRegionUnreachable}
      - eval_time: 5m
        alertname: MeshgwRegionUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, region: us}
            exp_annotations:
              summary: "Region us cannot take over requests of 2 nodes, because they have no working mesh link to it."
              next: "meshgw doctor shows the reason"

  - interval: 15s
    input_series:
      - {series: 'meshgw_routes_drift_seconds{instance="a"}', values: '0 0 15 30 45 60 75 90'}
      - {series: 'meshgw_routes_drift_seconds{instance="b"}', values: '0x8'}
    alert_rule_test:
      - {eval_time: 75s, alertname: MeshgwSpreadSlow}
      - eval_time: 105s
        alertname: MeshgwSpreadSlow
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A node has not served the newest route table for 1m 30s."
              next: "meshgw status --drift shows which node, and the reason"

  - interval: 1m
    input_series:
      - {series: 'meshgw_limit_overshoot_total{instance="a", limit="l"}', values: '0+60x20'}
      - {series: 'meshgw_limit_overshoot_total{instance="a", limit="kept"}', values: '0+6x20'}
      - {series: 'meshgw_limit_decisions_total{instance="a", limit="l", decision="allow"}', values: '0+300x20'}
      - {series: 'meshgw_limit_decisions_total{instance="b", limit="l", decision="allow"}', values: '0+300x20'}
      - {series: 'meshgw_limit_decisions_total{instance="a", limit="kept", decision="allow"}', values: '0+600x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: MeshgwLimitExceeded
        exp_alerts:
          - exp_labels: {severity: warning, limit: l}
            exp_annotations:
              summary: "Limit l was exceeded: more than 5 % of the requests allowed in ten minutes were above it."
              next: "meshgw limits show l lists the nodes that use it; check that all are reachable"

  - interval: 1m
    input_series:
      - {series: 'meshgw_limit_report_age_seconds_bucket{instance="a", le="1.5"}', values: '0+90x30'}
      - {series: 'meshgw_limit_report_age_seconds_count{instance="a"}', values: '0+100x30'}
      - {series: 'meshgw_limit_report_age_seconds_bucket{instance="b", le="1.5"}', values: '0+99x30'}
      - {series: 'meshgw_limit_report_age_seconds_count{instance="b"}', values: '0+100x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: MeshgwLimitReportsLate
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Node a receives more than 5 % of the reports for its limits too late, so limits may be exceeded."
              next: "meshgw doctor shows which connections lose packets"

  - interval: 15s
    input_series:
      - {series: 'meshgw_routes_versions_behind{instance="a"}', values: '2x20'}
      - {series: 'meshgw_routes_versions_behind{instance="b"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 30s, alertname: MeshgwDrift}
      - eval_time: 2m
        alertname: MeshgwDrift
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Node a is 2 versions of the route table behind."
              next: "meshgw status --drift shows the reason"

  - interval: 15s
    input_series:
      - {series: 'meshgw_routes_info{instance="a", digest="x"}', values: '1x60'}
      - {series: 'meshgw_routes_info{instance="b", digest="y"}', values: '1x60'}
      - {series: 'meshgw_routes_info{instance="c", digest="y"}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 1m, alertname: MeshgwTablesDiffer}
      - eval_time: 3m
        alertname: MeshgwTablesDiffer
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Nodes have served 2 different route tables for two minutes. These differ from the majority: a."
              next: "run meshgw doctor on one of these nodes and on another one: each shows which nodes it cannot reach, and why"

  - interval: 15s # two meshes, each with a table of its own
    input_series:
      - {series: 'meshgw_routes_info{instance="a", digest="x", mesh="1"}', values: '1x60'}
      - {series: 'meshgw_routes_info{instance="b", digest="y", mesh="2"}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 3m, alertname: MeshgwTablesDiffer}

  - interval: 15s
    input_series:
      - {series: 'meshgw_routes_pending{instance="a"}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 4m, alertname: MeshgwObjectsHeld}
      - eval_time: 6m
        alertname: MeshgwObjectsHeld
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Node a does not serve 1 objects of the route table."
              next: "meshgw status shows the reasons"

  - interval: 15s
    input_series:
      - {series: 'meshgw_routes_conflicts_total{instance="a"}', values: '0x20 1x100'}
    alert_rule_test:
      - {eval_time: 4m, alertname: MeshgwConflict}
      - eval_time: 7m
        alertname: MeshgwConflict
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "An edit of the route table was overwritten by a concurrent edit."
              next: "meshgw routes history shows both: apply the overwritten objects again"

  - interval: 15s
    input_series:
      - {series: 'meshgw_requests_total{instance="a", route="r", code="200"}', values: '0+90x60'}
      - {series: 'meshgw_requests_total{instance="a", route="r", code="503"}', values: '0+10x60'}
      - {series: 'meshgw_requests_total{instance="a", route="q", code="200"}', values: '0+90x60'}
      - {series: 'meshgw_requests_total{instance="a", route="q", code="503"}', values: '0+1x60'}
    alert_rule_test:
      - {eval_time: 4m, alertname: MeshgwErrors}
      - eval_time: 7m
        alertname: MeshgwErrors
        exp_alerts:
          - exp_labels: {severity: critical, route: r}
            exp_annotations:
              summary: "10% of the requests of route r fail."
              next: "meshgw doctor shows the errors, each with an example for meshgw trace"

  - name: single errors and planned maintenance page nobody
    interval: 15s
    input_series:
      - {series: 'meshgw_requests_total{instance="a", route="quiet", upstream="u", code="500"}', values: '1x10 2x15 3x15 4x20'}
      - {series: 'meshgw_failed_requests_total{instance="a", route="quiet"}', values: '1x10 2x15 3x15 4x20'}
      - {series: 'meshgw_unanswered_requests_total{instance="a", upstream="u"}', values: '1x10 2x52'}
      - {series: 'meshgw_requests_total{instance="a", route="", code="503"}', values: '0+100x60'}
      - {series: 'meshgw_failed_requests_total{instance="a", route=""}', values: '0x60'}
      - {series: 'meshgw_requests_total{instance="a", route="responds", code="503"}', values: '0+100x60'}
      - {series: 'meshgw_failed_requests_total{instance="a", route="responds"}', values: '0x60'}
      - {series: 'meshgw_requests_total{instance="without-the-metric", route="", code="503"}', values: '0+100x60'}
    promql_expr_test:
      - {eval_time: 15m, expr: 'max_over_time(ALERTS[15m])', exp_samples: []}

  - name: failing gRPC calls page, although their HTTP status is 200
    interval: 15s
    input_series:
      - {series: 'meshgw_requests_total{instance="a", route="grpc", code="200"}', values: '0+100x40'}
      - {series: 'meshgw_failed_requests_total{instance="a", route="grpc"}', values: '0+100x40'}
    promql_expr_test:
      - eval_time: 7m
        expr: count by (alertname) (ALERTS{alertstate="firing", route="grpc"})
        exp_samples:
          - {labels: '{alertname="MeshgwErrors"}', value: 1}
          - {labels: '{alertname="MeshgwRouteFails"}', value: 1}

  - name: a short outage does not page again after its repair
    interval: 15s
    input_series:
      - {series: 'meshgw_requests_total{instance="a", route="r", code="200"}', values: '0+100x20 2000x7 2100+100x40'}
      - {series: 'meshgw_requests_total{instance="a", route="r", code="502"}', values: '0x20 100+100x7 800x40'}
      - {series: 'meshgw_failed_requests_total{instance="a", route="r"}', values: '0x20 100+100x7 800x40'}
    promql_expr_test:
      - eval_time: 15m
        expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing"}[15m]))
        exp_samples:
          - {labels: '{alertname="MeshgwRouteFails"}', value: 1}

  - name: an upstream without capacity is no overloaded node
    interval: 15s
    input_series:
      - {series: 'meshgw_shed_total{instance="a", priority="normal", reason="no_room"}', values: '0+30x40'}
      - {series: 'meshgw_shed_total{instance="a", priority="normal", reason="pending_full"}', values: '0+30x40'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MeshgwShedding}

  - interval: 15s # latencies rise at 30m
    input_series:
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="search", le="0.05"}', values: '0+100x120 12000x40'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="search", le="5"}', values: '0+100x120 12000x40'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="search", le="10"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="search", le="+Inf"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_count{upstream="search"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="always-slow", le="0.05"}', values: '0x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="always-slow", le="5"}', values: '0x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="always-slow", le="10"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="always-slow", le="+Inf"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_count{upstream="always-slow"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="still-fast", le="0.05"}', values: '0+100x120 12000x40'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="still-fast", le="0.25"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="still-fast", le="10"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="still-fast", le="+Inf"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_count{upstream="still-fast"}', values: '0+100x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="quiet", le="0.05"}', values: '0+1x120 120x40'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="quiet", le="5"}', values: '0+1x120 120x40'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="quiet", le="10"}', values: '0+1x160'}
      - {series: 'meshgw_upstream_duration_seconds_bucket{upstream="quiet", le="+Inf"}', values: '0+1x160'}
      - {series: 'meshgw_upstream_duration_seconds_count{upstream="quiet"}', values: '0+1x160'}
    alert_rule_test:
      - {eval_time: 31m, alertname: MeshgwSlow}
      - eval_time: 34m
        alertname: MeshgwSlow
        exp_alerts:
          - exp_labels: {severity: warning, upstream: search}
            exp_annotations:
              summary: "Upstream search has become slow: a tenth of its requests wait longer than 9.5s."
              next: "meshgw requests --upstream search --slower-than 500ms"

  - interval: 15s # every request fails from 5m on
    input_series:
      - {series: 'meshgw_requests_total{instance="a", route="r", code="200"}', values: '0+100x20 2000x60'}
      - {series: 'meshgw_requests_total{instance="a", route="r", code="502"}', values: '0x20 0+100x60'}
      - {series: 'meshgw_requests_total{instance="a", route="half", code="200"}', values: '0+100x80'}
      - {series: 'meshgw_requests_total{instance="a", route="half", code="502"}', values: '0+70x80'}
    alert_rule_test:
      - {eval_time: 5m, alertname: MeshgwRouteFails}
      - eval_time: 7m
        alertname: MeshgwRouteFails
        exp_alerts:
          - exp_labels: {severity: critical, route: r}
            exp_annotations:
              summary: "100% of the requests of route r have failed for a minute."
              next: "meshgw doctor shows the errors, each with an example for meshgw trace"

  - interval: 15s
    input_series:
      - {series: 'meshgw_requests_total{instance="a", upstream="u", code="4xx"}', values: '0+10x20'}
      - {series: 'meshgw_unanswered_requests_total{instance="a", upstream="u"}', values: '0+10x20'}
      - {series: 'meshgw_requests_total{instance="a", upstream="v", code="200"}', values: '0+100x20'}
      - {series: 'meshgw_unanswered_requests_total{instance="a", upstream="v"}', values: '0+10x20'}
    alert_rule_test:
      - eval_time: 2m
        alertname: MeshgwUnanswered
        exp_alerts:
          - exp_labels: {severity: critical, upstream: u}
            exp_annotations:
              summary: "Upstream u does not respond: 100% of its clients disconnect while waiting."
              next: "meshgw doctor shows which endpoints"

  - interval: 15s
    input_series:
      - {series: 'meshgw_circuit_open{instance="a", upstream="u", endpoint="e"}', values: '1x20'}
      - {series: 'meshgw_circuit_open{instance="b", upstream="u", endpoint="e"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 30s, alertname: MeshgwBreakerOpen}
      - eval_time: 2m
        alertname: MeshgwBreakerOpen
        exp_alerts:
          - exp_labels: {severity: warning, upstream: u, endpoint: e}
            exp_annotations:
              summary: "Endpoint e of upstream u is out of service: its circuit breaker is open."
              next: "meshgw status --upstream u shows the reports of all nodes"

  - interval: 15s
    input_series:
      - {series: 'meshgw_upstream_endpoints{instance="a", upstream="u", region="eu", state="open"}', values: '2x20'}
      - {series: 'meshgw_upstream_endpoints{instance="a", upstream="u", region="us", state="closed"}', values: '1x20'}
      - {series: 'meshgw_upstream_endpoints{instance="b", upstream="u", region="us", state="open"}', values: '1x20'}
      - {series: 'meshgw_upstream_endpoints{instance="b", upstream="u", region="eu", state="closed"}', values: '2x20'}
      - {series: 'meshgw_upstream_endpoints{instance="a", upstream="v", region="eu", state="open"}', values: '1x20'}
      - {series: 'meshgw_upstream_endpoints{instance="a", upstream="v", region="us", state="closed"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 15s, alertname: MeshgwNoHealthyEndpoint}
      - eval_time: 2m
        alertname: MeshgwNoHealthyEndpoint
        exp_alerts:
          - exp_labels: {severity: critical, upstream: u}
            exp_annotations:
              summary: "Upstream u has no endpoint in service in any region."
              next: "meshgw status"

  - interval: 15s
    input_series:
      - {series: 'meshgw_failover_ratio{instance="a", upstream="u", from="eu", to="us"}', values: '1x20'}
      - {series: 'meshgw_upstream_endpoints{instance="a", upstream="u", region="eu", state="open"}', values: '1x20'}
      - {series: 'meshgw_failover_ratio{instance="a", upstream="nowhere", from="eu", to="us"}', values: '1x20'}
      - {series: 'meshgw_upstream_endpoints{instance="a", upstream="nowhere", region="us", state="closed"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 30s, alertname: MeshgwFailover}
      - eval_time: 2m
        alertname: MeshgwFailover
        exp_alerts:
          - exp_labels: {severity: warning, upstream: u, from: eu, to: us}
            exp_annotations:
              summary: "Region eu sends 100% of its requests for upstream u to region us."
              next: "meshgw status --upstream u shows what is wrong with the endpoints in eu"

  # A drain silences only its own region and upstream, in its own mesh.
  - interval: 15s
    input_series:
      - {series: 'meshgw_region_drained{job="live", instance="a", region="eu"}', values: '1x20'}
      - {series: 'meshgw_region_drained{job="live", instance="a", region="us", upstream="moved"}', values: '1x20'}
      - {series: 'meshgw_region_drained{job="staging", instance="s", region="us"}', values: '1x20'}
      - {series: 'meshgw_failover_ratio{job="live", instance="a", upstream="lost", from="eu", to="ap"}', values: '1x20'}
      - {series: 'meshgw_failover_ratio{job="live", instance="b", upstream="lost", from="us", to="ap"}', values: '1x20'}
      - {series: 'meshgw_failover_ratio{job="live", instance="b", upstream="moved", from="us", to="ap"}', values: '1x20'}
      - {series: 'meshgw_upstream_endpoints{job="live", instance="a", upstream="lost", region="eu", state="closed"}', values: '1x20'}
      - {series: 'meshgw_upstream_endpoints{job="live", instance="a", upstream="lost", region="us", state="open"}', values: '1x20'}
      - {series: 'meshgw_upstream_endpoints{job="live", instance="a", upstream="moved", region="us", state="closed"}', values: '1x20'}
    alert_rule_test:
      - eval_time: 2m
        alertname: MeshgwFailover
        exp_alerts:
          - exp_labels: {severity: warning, upstream: lost, from: us, to: ap}
            exp_annotations:
              summary: "Region us sends 100% of its requests for upstream lost to region ap."
              next: "meshgw status --upstream lost shows what is wrong with the endpoints in us"

  - interval: 15s
    input_series:
      - {series: 'meshgw_upstream_pending{instance="a", upstream="u"}', values: '600x20'}
      - {series: 'meshgw_upstream_pending_limit{instance="a", upstream="u"}', values: '1000x20'}
      - {series: 'meshgw_upstream_pending{instance="b", upstream="u"}', values: '400x20'}
      - {series: 'meshgw_upstream_pending_limit{instance="b", upstream="u"}', values: '1000x20'}
    alert_rule_test:
      - {eval_time: 30s, alertname: MeshgwPending}
      - eval_time: 2m
        alertname: MeshgwPending
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, upstream: u}
            exp_annotations:
              summary: "Node a: the queue for connections to upstream u is 60% full."
              next: "meshgw top shows whether the upstream is slow or gets more traffic; add endpoints or raise max_connections"

  - interval: 15s
    input_series:
      - {series: 'meshgw_shed_total{instance="a", priority="low", reason="cpu"}', values: '0+30x40'}
    alert_rule_test:
      - {eval_time: 30s, alertname: MeshgwShedding}
      - eval_time: 5m
        alertname: MeshgwShedding
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Node a is overloaded and rejects 2 requests/s."
              next: "meshgw status shows CPU and requests in flight; add nodes or reduce the load"

  - interval: 15s
    input_series:
      - {series: 'meshgw_certificate_expiry_timestamp_seconds{instance="a", use="mesh", names="n"}', values: '864300x40'}
      - {series: 'meshgw_certificate_replace_by_timestamp_seconds{instance="a", use="mesh", names="n"}', values: '-1x40'}
      - {series: 'meshgw_certificate_expiry_timestamp_seconds{instance="a", use="acme", names="six days"}', values: '518400x40'}
      - {series: 'meshgw_certificate_replace_by_timestamp_seconds{instance="a", use="acme", names="six days"}', values: '285120x40'}
    alert_rule_test:
      - eval_time: 5m
        alertname: MeshgwCertificateExpiresSoon
      - eval_time: 5m
        alertname: MeshgwCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, use: mesh, names: n}
            exp_annotations:
              summary: "The mesh certificate for n on node a expires in 10d 0h 0m 0s."
              next: "meshgw doctor says what to renew, and how"

  - interval: 15s
    input_series:
      - {series: 'meshgw_certificate_expiry_timestamp_seconds{instance="a", use="acme", names="a day"}', values: '7500x40'}
      - {series: 'meshgw_certificate_replace_by_timestamp_seconds{instance="a", use="acme", names="a day"}', values: '-17000x40'}
      - {series: 'meshgw_certificate_expiry_timestamp_seconds{instance="a", use="https", names="n"}', values: '864000x40'}
      - {series: 'meshgw_certificate_replace_by_timestamp_seconds{instance="a", use="https", names="n"}', values: '-345600x40'}
    alert_rule_test:
      - eval_time: 5m
        alertname: MeshgwCertificateExpiresSoon
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, use: acme, names: a day}
            exp_annotations:
              summary: "The acme certificate for a day on node a expires in 2h 0m 0s."
              next: "meshgw doctor says what to renew, and how"

  - interval: 1m
    input_series:
      - {series: 'meshgw_acme_on_demand_stalled_renewals{instance="a"}', values: '12x40'}
      - {series: 'meshgw_acme_on_demand_stalled_renewals{instance="b"}', values: '0x40'}
      - {series: 'meshgw_acme_on_demand_stalled_expiry_timestamp_seconds{instance="a"}', values: '86700x40'}
      - {series: 'meshgw_acme_on_demand_stalled_expiry_timestamp_seconds{instance="c"}', values: '2592000x40'}
      - {series: 'meshgw_acme_on_demand_account_refused{instance="a"}', values: '1x40'}
      - {series: 'meshgw_acme_on_demand_account_refused{instance="b"}', values: '0x40'}
      - {series: 'meshgw_acme_unreachable{instance="a"}', values: '1x40'}
      - {series: 'meshgw_acme_unreachable{instance="b"}', values: '1x10 0x30'}
    alert_rule_test:
      - eval_time: 5m
        alertname: MeshgwCustomerRenewalsStalled
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "The last 12 renewals of customers' certificates were refused or have failed, as node a sees it."
              next: "meshgw doctor; check that the tls_ask URL allows your customers' names"
      - eval_time: 5m
        alertname: MeshgwCustomerCertificatesExpireSoon
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "Customers' certificates are not being renewed, and the first on node a expires in 1d 0h 0m 0s."
              next: "meshgw doctor; check that the tls_ask URL allows your customers' names"
      - eval_time: 5m
        alertname: MeshgwACMEAccountRefused
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "The CA refuses the ACME account of node a, so customers get no certificates."
              next: "meshgw doctor shows the CA's reason"
      - eval_time: 30m
        alertname: MeshgwCAUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "Node a cannot reach the ACME CA."
              next: "meshgw status on that node shows the reason"

  - interval: 15s
    input_series:
      - {series: 'meshgw_gossip_sealed_total{instance="a", key="k"}', values: '1e9+100x80'}
      - {series: 'meshgw_gossip_sealed_total{instance="b", key="k"}', values: '2e9+100x80'}
      - {series: 'meshgw_gossip_sealed_total{instance="a", key="old"}', values: '3e9x80'}
      - {series: 'meshgw_gossip_sealed_total{instance="a", key="new"}', values: '0+100x80'}
    alert_rule_test:
      - eval_time: 15m
        alertname: MeshgwGossipKeyWorn
        exp_alerts:
          - exp_labels: {severity: warning, key: k}
            exp_annotations:
              summary: "The gossip key k has encrypted 3G packets; the safe maximum is 2^32."
              next: "meshgw keys rotate"

  - interval: 15s
    input_series:
      - {series: 'meshgw_log_dropped_total{instance="a", kind="request"}', values: '0x8 100x40'}
    alert_rule_test:
      - {eval_time: 1m, alertname: MeshgwLogDropped}
      - eval_time: 6m
        alertname: MeshgwLogDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, kind: request}
            exp_annotations:
              summary: "Node a has dropped 100 log lines (requests)."
              next: "the disk or the reader of the log is too slow; to log fewer requests, set --access-log 0.01"

  - interval: 15s
    input_series:
      - {series: 'meshgw_trace_dropped_total{instance="a", reason="queue_full"}', values: '0+5x60'}
    alert_rule_test:
      - {eval_time: 3m, alertname: MeshgwTracesDropped}
      - eval_time: 8m
        alertname: MeshgwTracesDropped
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, reason: queue_full}
            exp_annotations:
              summary: "Node a loses traces (queue_full)."
              next: "check that the collector is running: the log of the node has the reason; to send fewer traces, lower --trace-ratio"

  # The share of failed requests is at most 100 %.
  - interval: 15s
    input_series:
      - {series: 'meshgw_failed_requests_total{instance="a", route="shop"}', values: '0+101x60'}
      - {series: 'meshgw_requests_total{instance="a", route="shop", code="502"}', values: '0+100x60'}
    alert_rule_test:
      - eval_time: 3m
        alertname: MeshgwRouteFails
        exp_alerts:
          - exp_labels: {severity: critical, route: shop}
            exp_annotations:
              summary: "100% of the requests of route shop have failed for a minute."
              next: "meshgw doctor shows the errors, each with an example for meshgw trace"

  - interval: 1m
    input_series:
      - {series: 'meshgw_data_state{instance="a", state="complete"}', values: '0x20'}
      - {series: 'meshgw_data_state{instance="a", state="damaged"}', values: '1x20'}
      - {series: 'meshgw_data_state{instance="b", state="complete"}', values: '1x20'}
      - {series: 'meshgw_data_state{instance="b", state="damaged"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: MeshgwDataNotComplete}
      - eval_time: 11m
        alertname: MeshgwDataNotComplete
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, state: complete}
            exp_annotations:
              summary: "The data of node a is outdated, empty, incomplete or damaged."
              next: "run meshgw status on this node: it shows the reason"

  # One node of the first mesh keeps making backups. The second mesh has made one backup, at the start.
  # The third and the fourth mesh have made none. Prometheus first sees the second and the fourth mesh after 12 hours.
  - interval: 4m
    input_series:
      - {series: 'meshgw_last_backup_timestamp_seconds{instance="a"}', values: '0+240x400'}
      - {series: 'meshgw_last_backup_timestamp_seconds{instance="b"}', values: '0x400'}
      - {series: 'meshgw_last_backup_timestamp_seconds{instance="c"}', values: '_x180 1x220'}
      - {series: 'meshgw_last_backup_timestamp_seconds{instance="d"}', values: '0x400'}
      - {series: 'meshgw_last_backup_timestamp_seconds{instance="e"}', values: '_x180 0x220'}
      - {series: 'meshgw_routes_info{instance="a", mesh="first"}', values: '1x400'}
      - {series: 'meshgw_routes_info{instance="b", mesh="first"}', values: '1x400'}
      - {series: 'meshgw_routes_info{instance="c", mesh="second"}', values: '_x180 1x220'}
      - {series: 'meshgw_routes_info{instance="d", mesh="third"}', values: '1x400'}
      - {series: 'meshgw_routes_info{instance="e", mesh="fourth"}', values: '_x180 1x220'}
    alert_rule_test:
      - {eval_time: 24h30m, alertname: MeshgwBackupOld}
      - eval_time: 25h10m
        alertname: MeshgwBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, mesh: second}
            exp_annotations:
              summary: "No running node of mesh second has made a backup in the last day."
              next: "run meshgw backup save, and check the timer that should do so"
          - exp_labels: {severity: warning, mesh: third}
            exp_annotations:
              summary: "No running node of mesh third has made a backup in the last day."
              next: "run meshgw backup save, and check the timer that should do so"
