{{- define "isthmus.podDisruptionBudget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "isthmus.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "isthmus.selectorLabels" . | nindent 6 }}
{{- end }}

{{- define "isthmus.networkPolicy" -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "isthmus.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "isthmus.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    {{- range (include "isthmus.pairs" . | fromJson).list }}
    - ports: [{ port: gateway{{ .suffix }} }]
    - ports: [{ port: monitor{{ .suffix }} }]
      from: [{ namespaceSelector: {} }]
    {{- end }}
{{- end }}

{{- if .Values.podDisruptionBudget.enabled }}
{{- include "isthmus.merged" (list "isthmus.podDisruptionBudget" . .Values.podDisruptionBudget.merge) }}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
{{ include "isthmus.merged" (list "isthmus.networkPolicy" . .Values.networkPolicy.merge) }}
{{- end }}
