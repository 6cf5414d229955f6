# Alerts by region; docs/how-to/monitoring.md explains them.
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

      # A tunnel beside a nats-server that stopped answering within the last week.
      - record: instance:isthmus_tunnel_info:missing
        expr: last_over_time(isthmus_tunnel_info{host="shared"}[7d]) and on (instance) up{job="isthmus"} == 0

      # The list of `isthmus status`. A tunnel has its own problems; a sidecar or box also those of other servers.
      # The boxes are named in the text. As a label, they would multiply an alert and restart its timer.
      - alert: IsthmusOutage
        expr: group by (region, kind) (isthmus_problems{severity="critical"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: >-
            Region {{ $labels.region }}: {{ $labels.kind }}
            {{- range $i, $each := printf "group by (box) (isthmus_problems{region=%q,kind=%q,severity='critical',box!=''})" $labels.region $labels.kind | query | sortByLabel "box" }}
            {{- if $i }},{{ else }} at{{ end }} {{ $each.Labels.box }}{{ end }}. Run isthmus status
      - alert: IsthmusProblem
        expr: >-
          group by (region) (
            isthmus_problems
            unless (isthmus_problems{kind="server missing"} and on () isthmus_server_missing_info)
            unless (isthmus_problems{kind=~"edge missing|edge refused"} and on (region) isthmus_edges)
            unless on (instance) isthmus_link_deliveries{state="late"}
          )
          unless on (region) isthmus_problems{severity="critical"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            Region {{ $labels.region }} has a problem
            {{- range $i, $each := printf "group by (box) (isthmus_problems{region=%q,box!=''})" $labels.region | query | sortByLabel "box" }}
            {{- if $i }},{{ else }} at{{ end }} {{ $each.Labels.box }}{{ end }}. Run isthmus status
      - alert: IsthmusServerMissing    # the server that reports it has already waited for a restart
        expr: group by (region, server, host) (isthmus_server_missing_info)
        labels: { severity: warning }
        annotations: { summary: "Server {{ $labels.server }} of {{ $labels.region }} at {{ $labels.host }} is not connected. Run isthmus status" }
      - alert: IsthmusEdgesMissing    # one alert, however many there are
        expr: max by (region) (sum without (state) (isthmus_edges{state!="up"})) > 0
        labels: { severity: warning }
        annotations: { summary: "Edge servers of {{ $labels.region }} are missing or cannot log in ({{ $value }}). Run isthmus status" }
      - alert: IsthmusDeliveryLate
        expr: group by (from, to) (isthmus_link_deliveries{state="late"})
        for: 2m
        labels: { severity: warning, region: "{{ $labels.from }}" }
        annotations: { summary: "Messages from {{ $labels.from }} reach {{ $labels.to }} late. Run isthmus status" }

      # What that list cannot have: servers that do not run, and events.
      - alert: IsthmusBypass    # reported by the other tunnels, because that host may run none
        expr: group by (region, server) (isthmus_tunnel_bypassed)
        for: 2m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.server }} runs without its tunnel, so its filters are off. Run isthmus status on that host" }
      - alert: IsthmusTunnelMissing
        expr: >-
          group by (region, server) (instance:isthmus_tunnel_info:missing)
          unless on (region, server) isthmus_tunnel_bypassed
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "The tunnel of {{ $labels.server }} does not answer. Run isthmus status on another host" }
      - alert: IsthmusNoActiveServer
        expr: >-
          max by (region) (instance:isthmus_region_active) == 0
          unless on (region) (isthmus_problems{severity="critical"} or instance:isthmus_tunnel_info:missing)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "No server of {{ $labels.region }} is active. Run isthmus status there" }
      - alert: IsthmusServerDown    # unless an alert for its region or its tunnel says it
        expr: >-
          (up{job="isthmus"} == 0 or isthmus_ready == 0) unless on (instance) (
            instance:isthmus_region_active and on (region) (
              max by (region) (isthmus_region_standbys) == 0
              or max by (region) (instance:isthmus_region_active) == 0
            )
          ) unless on (instance) instance:isthmus_tunnel_info:missing
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} is down or not ready" }
      - alert: IsthmusFailover
        expr: >-
          count by (region) (increase(isthmus_region_changes_total{reason=~"gone|silent|degraded|conflict"}[15m]) > 0)
        labels: { severity: warning }
        annotations: { summary: "Another server of {{ $labels.region }} became active after a failure" }
      - alert: IsthmusMessagesLost    # for an hour after the loss; during an outage, its alert says it
        expr: >-
          max by (region) (isthmus_lost_messages) > 0
          unless on (region) isthmus_problems{severity="critical"}
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Region {{ $labels.region }} has lost messages. Run isthmus status" }
      - alert: IsthmusLossUnknown
        expr: >-
          max by (region) (isthmus_unknown_loss_incidents) > 0
          unless on (region) isthmus_problems{severity="critical"}
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "Region {{ $labels.region }} may have lost an unknown number of messages. Run isthmus status" }
      - alert: IsthmusMessagesUnconfirmed    # a planned restart can cause it
        expr: >-
          max by (region) (isthmus_unconfirmed_messages) > 0
          unless on (region) isthmus_problems{severity="critical"}
        for: 1m
        labels: { severity: info }
        annotations: { summary: "Region {{ $labels.region }} has sent messages whose arrival was not confirmed" }
