# Alerts for failures. docs/operate/troubleshooting.md has the fixes.
groups:
  - name: isthmus
    rules:
      - alert: IsthmusNotReady
        expr: up{job="isthmus"} == 0 or isthmus_ready == 0
        for: 1m
        annotations: { summary: "{{ $labels.instance }} does not accept connections" }
      - alert: IsthmusGatewayDown
        expr: isthmus_gateway_up{configured="true"} == 0
        for: 1m
        annotations: { summary: "{{ $labels.instance }} cannot reach region {{ $labels.gateway }}" }
      - alert: IsthmusGatewayOneWay
        expr: isthmus_gateway_connections{direction="inbound"} == 0 and on (instance, gateway) isthmus_gateway_up == 1
        for: 1m
        annotations: { summary: "Region {{ $labels.gateway }} cannot connect to {{ $labels.instance }}" }
      - alert: IsthmusHubDown
        expr: isthmus_leaf_remote_down_info{reason!="Disabled"} == 1
        for: 1m
        annotations: { summary: "{{ $labels.instance }} cannot reach hub {{ $labels.leaf }}: {{ $labels.reason }}" }
      - alert: IsthmusStandbyMissing    # only if there was a standby in the last week, or another server was active before
        expr: >-
          isthmus_leaf_remote_standbys == 0 and isthmus_leaf_remote_up == 1
          and (isthmus_leaf_remote_active_changes_total > 0 or max_over_time(isthmus_leaf_remote_standbys[7d]) > 0)
        for: 5m
        annotations: { summary: "Nothing takes over if {{ $labels.instance }} fails: it has no standby in account {{ $labels.account }}" }
      - alert: IsthmusGatewayDrops
        expr: increase(isthmus_gateway_dropped_messages_total[5m]) > 0
        annotations: { summary: "{{ $labels.instance }} loses messages for {{ $labels.gateway }}: {{ $labels.cause }}" }
      - alert: IsthmusReloadFailed
        expr: isthmus_config_reload_failed == 1
        annotations: { summary: "{{ $labels.instance }} uses an older configuration: the last reload failed" }
      - alert: IsthmusCertificateEnds
        expr: isthmus_certificate_not_after_seconds - time() < 14 * 86400
        annotations: { summary: "A certificate of {{ $labels.instance }} expires within two weeks" }
