{{- define "isthmus.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{- define "isthmus.fullname" -}}
{{- $name := include "isthmus.name" . }}
{{- $usual := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $usual }}
{{- end }}

{{- define "isthmus.selectorLabels" -}}
app.kubernetes.io/name: {{ include "isthmus.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "isthmus.labels" -}}
{{ include "isthmus.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- with .Values.global.labels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "isthmus.metadata" -}}
name: {{ include "isthmus.fullname" . }}
labels:
  {{- include "isthmus.labels" . | nindent 2 }}
{{- end }}

{{- define "isthmus.tlsSecret" -}}
{{ .Values.config.gateway.tls.secretName | default (printf "%s-tls" (include "isthmus.fullname" .)) }}
{{- end }}

{{/* The servers of this region: one for each URL of its entry in config.gateway.gateways. */}}
{{- define "isthmus.servers" -}}
{{- $config := .Values.config }}
{{- $region := required "config.gateway.name: write the name of this region, such as east" $config.gateway.name }}
{{- $urls := list }}
{{- range $config.gateway.gateways }}
{{- if eq .name $region }}{{ $urls = concat (list .url) (.urls | default list) | compact }}{{ end }}
{{- end }}
{{- if not $urls }}
{{- fail (printf "config.gateway.gateways: write an entry with name: %s and urls: [nats://HOST:7222, ...], one for each server" $region) }}
{{- end }}
{{- $isSidecar := or $config.leafnodes.remotes (dig "leafnodes" "remotes" list $config.merge) | empty | not }}
{{- if and (not $isSidecar) (gt (len $urls) 1) }}
{{- fail "config.leafnodes.remotes: several servers need a NATS cluster beside them; write its urls and account" }}
{{- end }}
{{- if gt (len $urls) 2 }}
{{- fail (printf "config.gateway.gateways: a region has at most two sidecars, but the entry %s has %d urls" $region (len $urls)) }}
{{- end }}
{{- $servers := list }}
{{- range $at, $url := $urls }}
{{- $address := (urlParse $url).host }}
{{- $host := regexReplaceAll ":[0-9]+$" $address "" | trimAll "[]" }}
{{- $name := $isSidecar | ternary (printf "%s/%d" $region $at) $region }}
{{- $servers = append $servers (dict "name" $name "address" $address "host" $host) }}
{{- end }}
{{- dict "list" $servers | toJson }}
{{- end }}

{{/* The pairs of sidecars, each with its ports and the suffix for the names of its container and ports. */}}
{{- define "isthmus.pairs" -}}
{{- $config := .Values.config }}
{{- if $config.merge.pairs }}{{ fail "config.merge.pairs: write config.pairs instead, so that the chart runs these pairs" }}{{ end }}
{{- $pairs := list }}
{{- $owners := dict }}
{{- range $at, $name := splitList "" "abcdefghijklmnop" }}
{{- $accounts := get ($config.pairs | default dict) $name | default list }}
{{- range uniq $accounts }}
{{- if hasKey $owners . }}
{{- fail (printf "config.pairs: account %s is in two pairs, %s and %s; list it only once" . (get $owners .) $name) }}
{{- end }}
{{- $_ := set $owners . $name }}
{{- end }}
{{- if or (eq $at 0) $accounts }}
{{- $pairs = append $pairs (dict
  "name" $name
  "suffix" (eq $at 0 | ternary "" (print "-" $name))
  "gatewayPort" (add $config.gateway.port (mul 10 $at))
  "monitorPort" (add $config.monitor.port (mul 10 $at)))
}}
{{- end }}
{{- end }}
{{- dict "list" $pairs | toJson }}
{{- end }}

{{/* The configuration of one server. */}}
{{- define "isthmus.config" -}}
{{- $config := .Values.config }}
{{- $certificate := dict "cert_file" "/run/secrets/tls/tls.crt" "key_file" "/run/secrets/tls/tls.key" }}
{{- $accounts := list }}
{{- range $config.leafnodes.remotes }}{{ if .account }}{{ $accounts = append $accounts .account }}{{ end }}{{ end }}
{{- $written := dict
  "server_name" .server.name
  "admin" "/run/isthmus/admin.sock"
  "http" "127.0.0.1:8222"
  "https" (printf "0.0.0.0:%v" $config.monitor.port)
  "tls" $certificate
  "gateway" (dict
    "name" .server.name
    "listen" (printf "0.0.0.0:%v" $config.gateway.port)
    "advertise" .server.address
    "tls" (merge (dict "ca_file" "/run/secrets/tls/ca.crt" "verify_cert_and_check_known_urls" true) $certificate)
    "reject_unknown" true
    "gateways" $config.gateway.gateways)
}}
{{- if $accounts }}{{ $_ := set $written "accounts" (uniq $accounts) }}{{ end }}
{{- if $config.leafnodes.remotes }}{{ $_ := set $written "leafnodes" (dict "remotes" $config.leafnodes.remotes) }}{{ end }}
{{- if $config.pairs }}{{ $_ := set $written "pairs" $config.pairs }}{{ end }}
{{- mergeOverwrite $written (deepCopy $config.merge) | toYaml }}
{{- end }}

{{/* What the template of this name writes, with the values of a `merge` over it: list NAME CONTEXT MERGE. */}}
{{- define "isthmus.merged" -}}
{{- mergeOverwrite (include (index . 0) (index . 1) | fromYaml) (deepCopy (index . 2)) | toYaml }}
{{- end }}
