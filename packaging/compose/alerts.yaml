# Alerts by region. docs/operate/alerts.md has the command and the fix for each.
# critical: messages do not cross; page the person on call. warning: they cross; look at it by day.
# The rules expect the job "isthmus", and no label "region" on its targets.
groups:
  - name: isthmus
    rules:
      # As isthmus_region_active, and 0 for a server that stopped answering within the last week.
      - record: instance:isthmus_region_active
        expr: >-
          isthmus_region_active
          or 0 * (last_over_time(isthmus_region_active[7d]) and on (instance) up{job="isthmus"} == 0)

      - alert: IsthmusRegionUnreachable
        # Standbys and waiting bridges do not count. The second part finds an active server that reaches
        # only a standby of the other region; it needs the metrics of both regions.
        expr: >-
          count by (own_region, region) (
            (
              isthmus_region_up == 0
              or isthmus_region_up and on (instance, region)
                (isthmus_gateway_up == 0 and on (gateway) isthmus_region_active == 1)
            )
            and on (instance) isthmus_region_active == 1
          )
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "Region {{ $labels.region }} cannot be reached from {{ $labels.own_region }}" }
      - alert: IsthmusNoActiveServer
        expr: max by (region) (instance:isthmus_region_active) == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "No server of {{ $labels.region }} is active" }
      - alert: IsthmusHubDown
        expr: >-
          count by (instance) (isthmus_leaf_remote_down_info{reason!="Disabled"})
          unless on (instance) isthmus_region_active == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} is not connected to its cluster in {{ $value }} of its accounts" }

      - alert: IsthmusServersApart    # both run, and do not hear each other
        expr: >-
          count by (region) (
            label_replace(isthmus_region_link_up == 0, "gateway", "$1", "server", "(.*)")
            and on (gateway) isthmus_region_active
          )
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The servers of {{ $labels.region }} cannot reach each other" }
      - alert: IsthmusStandbyMissing    # only if the region lists a second server
        expr: >-
          max by (region) (isthmus_region_standbys and on (instance, region) isthmus_gateway_up) == 0
          and on (region) isthmus_region_active == 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "Region {{ $labels.region }} has no standby" }
      - alert: IsthmusStandbyIncomplete
        expr: >-
          isthmus_region_active == 0 and on (instance) isthmus_region_standbys > 0 and on (instance) (
            isthmus_region_up == 0 and on (own_region, region) isthmus_region_up == 1
            or isthmus_region_up == 1 and on (instance, region)
              (isthmus_gateway_up == 0 and on (gateway) isthmus_region_active == 1)
            or isthmus_leaf_remote_down_info{reason!="Disabled"}
          )
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "The standby {{ $labels.gateway }} is missing a region or an account" }
      - alert: IsthmusServerDown    # unless an alert for its region says it
        expr: >-
          (up{job="isthmus"} == 0 or isthmus_ready == 0) unless on (instance) (
            instance:isthmus_region_active and on (region) (
              max by (region) (isthmus_region_standbys) == 0
              or max by (region) (instance:isthmus_region_active) == 0
            )
          )
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} does not accept connections" }
      - alert: IsthmusClusterSplit
        expr: max by (region) (isthmus_region_cluster_split) == 1
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "The cluster of {{ $labels.region }} seems to be cut in two" }
      - alert: IsthmusFailover
        expr: >-
          count by (region) (increase(isthmus_region_changes_total{reason=~"gone|silent|degraded|conflict"}[15m]) > 0)
        labels: { severity: warning }
        annotations: { summary: "Another server of {{ $labels.region }} became active after a failure" }
      - alert: IsthmusGatewayDrops
        # A standby gets messages of the system account, and those that wait for it are dropped when it fails.
        expr: >-
          count by (region, cause) (
            increase(isthmus_gateway_dropped_messages_total[5m]) > 0
            unless isthmus_gateway_dropped_messages_total{gateway=~".+/.+", cause="closed"}
            unless on (instance, gateway) min_over_time(isthmus_gateway_up{gateway=~".+/.+"}[6m]) == 0
          )
        labels: { severity: warning }
        annotations: { summary: "Messages for region {{ $labels.region }} are dropped: {{ $labels.cause }}" }
      - alert: IsthmusReloadFailed
        expr: isthmus_config_reload_failed == 1
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} uses an older configuration: the last reload failed" }
      - alert: IsthmusCertificateEnds
        expr: min by (instance) (isthmus_certificate_not_after_seconds) - time() < 14 * 86400
        labels: { severity: warning }
        annotations: { summary: "A certificate of {{ $labels.instance }} expires within two weeks" }
