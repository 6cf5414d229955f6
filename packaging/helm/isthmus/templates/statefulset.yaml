{{- define "isthmus.container" -}}
{{- $image := mergeOverwrite (deepCopy .Values.global.image) .Values.container.image }}
{{- if not (or $image.registry (contains "/" $image.repository)) }}
{{- fail "global.image.registry: write the registry to which you have pushed the image, such as registry.example.com" }}
{{- end }}
name: isthmus{{ .pair.suffix }}
image: {{ with $image.registry }}{{ . }}/{{ end }}{{ $image.repository }}:{{ $image.tag | default .Chart.AppVersion }}
imagePullPolicy: {{ $image.pullPolicy | default "IfNotPresent" }}
args: [-c, /etc/isthmus/$(POD_NAME).yaml{{ if .pair.suffix }}, --pair, {{ quote .pair.name }}{{ end }}]
env:
  - name: POD_NAME
    valueFrom: { fieldRef: { fieldPath: metadata.name } }
  {{- range $name, $value := .Values.container.env }}
  - {{ merge (dict "name" $name) (kindIs "map" $value | ternary $value (dict "value" $value)) | toJson }}
  {{- end }}
ports:
  - { name: gateway{{ .pair.suffix }}, containerPort: {{ .pair.gatewayPort }} }
  - { name: monitor{{ .pair.suffix }}, containerPort: {{ .pair.monitorPort }} }
# An update goes on to the other server when this one has all that its peer has. Later outages fail no probe.
startupProbe:
  httpGet: { path: /livez, port: monitor{{ .pair.suffix }}, scheme: HTTPS }
  periodSeconds: 2
  failureThreshold: 30
livenessProbe:
  httpGet: { path: /livez, port: monitor{{ .pair.suffix }}, scheme: HTTPS }
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  # An upgrade gives the standby its new rules first.
  httpGet: { path: "/readyz?any_rules=1", port: monitor{{ .pair.suffix }}, scheme: HTTPS }
  periodSeconds: 2
  timeoutSeconds: 5
resources:
  requests: { cpu: 500m, memory: 256Mi }
  limits: { memory: 2Gi }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
volumeMounts:
  - { name: config, mountPath: /etc/isthmus, readOnly: true }
  - { name: tls, mountPath: /run/secrets/tls, readOnly: true }
  {{- range .Values.secretNames }}
  - { name: {{ print "secret-" . | quote }}, mountPath: {{ print "/run/secrets/" . | quote }}, readOnly: true }
  {{- end }}
  - { name: run, mountPath: /run/isthmus }
  - { name: state, mountPath: /var/lib/isthmus }
  - { name: tmp{{ .pair.suffix }}, mountPath: /tmp }
{{- end }}

{{- define "isthmus.podTemplate" -}}
metadata:
  labels:
    {{- include "isthmus.selectorLabels" . | nindent 4 }}
  {{- if .Values.podTemplate.configChecksumAnnotation }}
  annotations:
    checksum/config: {{ include (print $.Template.BasePath "/config.yaml") . | sha256sum }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    seccompProfile: { type: RuntimeDefault }
  # The standby is of no use on the node of the active server.
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "isthmus.selectorLabels" . | nindent 14 }}
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: topology.kubernetes.io/zone
            labelSelector:
              matchLabels:
                {{- include "isthmus.selectorLabels" . | nindent 16 }}
  {{- with .Values.podTemplate.topologySpreadConstraints }}
  {{- $labels := include "isthmus.selectorLabels" $ | fromYaml }}
  topologySpreadConstraints:
    {{- range $key, $constraint := . }}
    - {{ merge (dict "topologyKey" $key "labelSelector" (dict "matchLabels" $labels)) $constraint | toJson }}
    {{- end }}
  {{- end }}
  {{- with .Values.global.image.pullSecretNames }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  containers:
    {{- range (include "isthmus.pairs" . | fromJson).list }}
    - {{ include "isthmus.merged" (list "isthmus.container" (merge (dict "pair" .) $) $.Values.container.merge) | nindent 6 | trim }}
    {{- end }}
  volumes:
    - name: config
      configMap: { name: {{ include "isthmus.fullname" . }} }
    - name: tls
      secret: { secretName: {{ include "isthmus.tlsSecret" . }}, defaultMode: 0440 }
    {{- range .Values.secretNames }}
    - name: {{ print "secret-" . | quote }}
      secret: { secretName: {{ quote . }}, defaultMode: 0440 }
    {{- end }}
    - name: run
      emptyDir: { medium: Memory, sizeLimit: 1Mi }
    # It outlasts a container, but not its pod. A volume claim template of this name takes its place.
    - name: state
      emptyDir: { sizeLimit: 16Mi }
    # The executable loads its S2 compressor from here.
    {{- range (include "isthmus.pairs" . | fromJson).list }}
    - name: tmp{{ .suffix }}
      emptyDir: { medium: Memory, sizeLimit: 8Mi }
    {{- end }}
{{- end }}

{{- define "isthmus.statefulSet" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "isthmus.metadata" . | nindent 2 }}
spec:
  replicas: {{ (include "isthmus.servers" . | fromJson).list | len }}
  serviceName: {{ include "isthmus.fullname" . }}
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "isthmus.selectorLabels" . | nindent 6 }}
  template:
    {{- include "isthmus.merged" (list "isthmus.podTemplate" . .Values.podTemplate.merge) | nindent 4 }}
{{- end }}

{{- include "isthmus.merged" (list "isthmus.statefulSet" . .Values.statefulSet.merge) }}
