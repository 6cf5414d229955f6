{{- define "isthmus.serviceMonitor" -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "isthmus.metadata" . | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "isthmus.selectorLabels" . | nindent 6 }}
  endpoints:
    {{- range (include "isthmus.pairs" . | fromJson).list }}
    - port: monitor{{ .suffix }}
      scheme: https
      params: { only: [isthmus] }
      tlsConfig:
        ca: { secret: { name: {{ include "isthmus.tlsSecret" $ }}, key: ca.crt } }
        serverName: {{ include "isthmus.fullname" $ }}.{{ $.Release.Namespace }}.svc
    {{- end }}
{{- end }}

{{- if .Values.serviceMonitor.enabled }}
{{- include "isthmus.merged" (list "isthmus.serviceMonitor" . .Values.serviceMonitor.merge) }}
{{- end }}
