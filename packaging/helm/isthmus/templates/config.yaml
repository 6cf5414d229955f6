{{- $servers := (include "isthmus.servers" . | fromJson).list }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "isthmus.metadata" . | nindent 2 }}
# A file for each pod.
data:
  {{- range $at, $server := $servers }}
  {{ include "isthmus.fullname" $ }}-{{ $at }}.yaml: |
    {{- include "isthmus.config" (merge (dict "server" $server) $) | nindent 4 }}
  {{- end }}
