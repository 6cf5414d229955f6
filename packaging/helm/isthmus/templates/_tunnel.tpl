{{/* The tunnel_port of each other region, by name. That of this region is in the list for the others. */}}
{{- define "isthmus.tunnelPorts" -}}
{{- range .Values.config.gateway.gateways }}
{{- if and .tunnel_port (ne .name $.Values.config.gateway.name) }}
{{ quote .name }}: {{ .tunnel_port }}
{{- end }}
{{- end }}
{{- end }}

{{/* Fails for values with which the tunnels would not start or not work. .urls: those of this region's tunnels. */}}
{{- define "isthmus.checkTunnels" -}}
{{- $config := .Values.config }}
{{- $gateway := $config.gateway }}
{{- if not $gateway.tunnel.urls }}
{{- fail "config.gateway.tunnel.urls: write the gateway URLs of all nats-servers, such as nats://nats-0.nats-headless:7223" }}
{{- end }}
{{- if not $gateway.tunnel.system_account }}
{{- fail "config.gateway.tunnel.system_account: write the super-cluster's system account, such as SYS, or its public key" }}
{{- end }}
{{- $hosts := dict }}
{{- range $gateway.tunnel.urls }}{{ $_ := set $hosts (include "isthmus.host" .) true }}{{ end }}
{{- if gt (len .urls) (len $hosts) }}
{{- $counts := printf "%s has %d tunnels for %d nats-server(s) in config.gateway.tunnel.urls" $gateway.name (len .urls) (len $hosts) }}
{{- fail (printf "config.gateway.gateways: %s; write no more tunnels than nats-servers, or a new JetStream may elect no leader" $counts) }}
{{- end }}
{{- if ne (uniq .urls | len) (len .urls) }}
{{- fail (printf "config.gateway.gateways: %s has a URL twice; each tunnel needs its own, at which its links resume" $gateway.name) }}
{{- end }}
{{- $used := dict (toString $gateway.port) "config.gateway.port" (toString $config.monitor.port) "config.monitor.port" "8222" "the dashboard" }}
{{- range $gateway.gateways }}
{{- if not (has .name (list $gateway.name "*")) }}
{{- if not .tunnel_port }}
{{- fail (printf "config.gateway.gateways: %s needs the port on which this cluster dials it; write tunnel_port: 7301" .name) }}
{{- end }}
{{- $port := toString .tunnel_port }}
{{- if hasKey $used $port }}
{{- fail (printf "config.gateway.gateways: the tunnel_port of %s, %s, is also that of %s; choose another one" .name $port (get $used $port)) }}
{{- end }}
{{- $_ := set $used $port .name }}
{{- end }}
{{- end }}
{{- end }}

{{/* The keys of `gateway` that make a server a tunnel. The cluster dials the pods directly, not their load balancers. */}}
{{- define "isthmus.tunnelKeys" -}}
{{- $gateway := .Values.config.gateway }}
tunnel:
  {{- toYaml $gateway.tunnel | nindent 2 }}
  hosts:
    {{- range (include "isthmus.servers" . | fromJson).list }}
    - {{ .podHost }}
    {{- end }}
gateways:
  {{- range $gateway.gateways }}
  - {{ eq .name $gateway.name | ternary (omit . "tunnel_port") . | toJson }}
  {{- end }}
{{- end }}

{{/*
The values with which NATS's chart uses the tunnels.

A new JetStream counts each URL of a region as one of its servers, and waits for them. No region has more tunnels than
nats-servers, so an entry gets at most as many URLs as that region has. The nats-servers learn the rest from the tunnels.
*/}}
{{- define "isthmus.natsValues" -}}
{{- $gateway := .Values.config.gateway }}
{{- $servers := (include "isthmus.servers" . | fromJson).list }}
{{- $ports := include "isthmus.tunnelPorts" . | fromYaml -}}
config:
  gateway:
    port: {{ first $gateway.tunnel.urls | regexFind "[0-9]+$" }}
    merge:
      advertise: {{ quote (first $servers).address }}
      gateways:
        {{- range $entry := $gateway.gateways }}
        {{- with $port := get $ports $entry.name }}
        {{- $count := concat (list $entry.url) ($entry.urls | default list) | compact | len }}
        - name: {{ quote $entry.name }}
          urls:
            {{- range slice $servers 0 (min $count (len $servers)) }}
            - nats://{{ .podHost }}:{{ $port }}
            {{- end }}
        {{- end }}
        {{- end }}
{{- end }}
