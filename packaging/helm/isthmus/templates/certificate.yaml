{{- define "isthmus.certificate" -}}
{{- $isAddress := "^[0-9.]+$|:" }}
{{- $names := list (printf "%s.%s.svc" (include "isthmus.fullname" .) .Release.Namespace) }}
{{- $addresses := list }}
{{- range (include "isthmus.servers" . | fromJson).list }}
{{- if regexMatch $isAddress .host }}{{ $addresses = append $addresses .host }}{{ else }}{{ $names = append $names .host }}{{ end }}
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "isthmus.metadata" . | nindent 2 }}
spec:
  secretName: {{ include "isthmus.tlsSecret" . }}
  issuerRef: {{ toJson .Values.certificate.issuerRef }}
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
  # Gateways are servers and clients of each other.
  usages: [digital signature, server auth, client auth]
  dnsNames: {{ toJson $names }}
  {{- if $addresses }}
  ipAddresses: {{ toJson $addresses }}
  {{- end }}
{{- end }}

{{- if not .Values.config.gateway.tls.secretName }}
{{- include "isthmus.merged" (list "isthmus.certificate" . .Values.certificate.merge) }}
{{- end }}
