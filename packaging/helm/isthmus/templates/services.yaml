{{- define "isthmus.service" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "isthmus.fullname" . }}-{{ .at }}
  labels:
    {{- include "isthmus.labels" . | nindent 4 }}
  annotations:
    external-dns.alpha.kubernetes.io/hostname: {{ quote .server.host }}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  # A new server is ready only after the regions have dialed it.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ include "isthmus.fullname" . }}-{{ .at }}
  ports:
    {{- range (include "isthmus.pairs" . | fromJson).list }}
    - { name: gateway{{ .suffix }}, port: {{ .gatewayPort }}, targetPort: gateway{{ .suffix }} }
    {{- end }}
{{- end }}

# For Prometheus, and for the names of the pods.
apiVersion: v1
kind: Service
metadata:
  {{- include "isthmus.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "isthmus.selectorLabels" . | nindent 4 }}
  ports:
    {{- range (include "isthmus.pairs" . | fromJson).list }}
    - { name: monitor{{ .suffix }}, port: {{ .monitorPort }}, targetPort: monitor{{ .suffix }} }
    {{- end }}
{{- range $at, $server := (include "isthmus.servers" . | fromJson).list }}
---
# For other regions. The load balancer must forward TCP: no HTTP and no TLS termination.
{{ include "isthmus.merged" (list "isthmus.service" (merge (dict "at" $at "server" $server) $) $.Values.service.merge) }}
{{- end }}
