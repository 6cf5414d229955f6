---
# Source: isthmus/templates/policies.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/instance: isthmus
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/version: 0.5.0
  name: isthmus
spec:
  ingress:
  - ports:
    - port: gateway
  - from:
    - namespaceSelector: {}
    ports:
    - port: monitor
  podSelector:
    matchLabels:
      app.kubernetes.io/instance: isthmus
      app.kubernetes.io/name: isthmus
  policyTypes:
  - Ingress
---
# Source: isthmus/templates/policies.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/instance: isthmus
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/version: 0.5.0
  name: isthmus
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/instance: isthmus
      app.kubernetes.io/name: isthmus
---
# Source: isthmus/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: isthmus
  labels:
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/instance: isthmus
    app.kubernetes.io/version: "0.5.0"
    app.kubernetes.io/managed-by: Helm
# A file for each pod.
data:
  isthmus-0.yaml: |
    accounts:
    - APP
    admin: /run/isthmus/admin.sock
    gateway:
      advertise: gw-0.east.example.com:7222
      gateways:
      - name: east
        urls:
        - nats://gw-0.east.example.com:7222
        - nats://gw-1.east.example.com:7222
      - name: west
        urls:
        - nats://gw-0.west.example.com:7222
        - nats://gw-1.west.example.com:7222
      listen: 0.0.0.0:7222
      name: east/0
      reject_unknown: true
      tls:
        ca_file: /run/secrets/tls/ca.crt
        cert_file: /run/secrets/tls/tls.crt
        key_file: /run/secrets/tls/tls.key
        verify_cert_and_check_known_urls: true
    http: 127.0.0.1:8222
    https: 0.0.0.0:8443
    leafnodes:
      remotes:
      - account: APP
        compression: "off"
        credentials: /run/secrets/nats-app/isthmus.creds
        tls:
          ca_file: /run/secrets/nats-app/ca.crt
        urls:
        - nats-leaf://nats-0.nats-headless.nats:7422
        - nats-leaf://nats-1.nats-headless.nats:7422
    server_name: east/0
    tls:
      cert_file: /run/secrets/tls/tls.crt
      key_file: /run/secrets/tls/tls.key
  isthmus-1.yaml: |
    accounts:
    - APP
    admin: /run/isthmus/admin.sock
    gateway:
      advertise: gw-1.east.example.com:7222
      gateways:
      - name: east
        urls:
        - nats://gw-0.east.example.com:7222
        - nats://gw-1.east.example.com:7222
      - name: west
        urls:
        - nats://gw-0.west.example.com:7222
        - nats://gw-1.west.example.com:7222
      listen: 0.0.0.0:7222
      name: east/1
      reject_unknown: true
      tls:
        ca_file: /run/secrets/tls/ca.crt
        cert_file: /run/secrets/tls/tls.crt
        key_file: /run/secrets/tls/tls.key
        verify_cert_and_check_known_urls: true
    http: 127.0.0.1:8222
    https: 0.0.0.0:8443
    leafnodes:
      remotes:
      - account: APP
        compression: "off"
        credentials: /run/secrets/nats-app/isthmus.creds
        tls:
          ca_file: /run/secrets/nats-app/ca.crt
        urls:
        - nats-leaf://nats-0.nats-headless.nats:7422
        - nats-leaf://nats-1.nats-headless.nats:7422
    server_name: east/1
    tls:
      cert_file: /run/secrets/tls/tls.crt
      key_file: /run/secrets/tls/tls.key
---
# Source: isthmus/templates/services.yaml
# For Prometheus, and for the names of the pods.
apiVersion: v1
kind: Service
metadata:
  name: isthmus
  labels:
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/instance: isthmus
    app.kubernetes.io/version: "0.5.0"
    app.kubernetes.io/managed-by: Helm
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/instance: isthmus
  ports:
    - { name: monitor, port: 8443, targetPort: monitor }
---
# Source: isthmus/templates/services.yaml
# For other regions. The load balancer must forward TCP: no HTTP and no TLS termination.
apiVersion: v1
kind: Service
metadata:
  annotations:
    external-dns.alpha.kubernetes.io/hostname: gw-0.east.example.com
  labels:
    app.kubernetes.io/instance: isthmus
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/version: 0.5.0
  name: isthmus-0
spec:
  externalTrafficPolicy: Local
  ports:
  - name: gateway
    port: 7222
    targetPort: gateway
  selector:
    statefulset.kubernetes.io/pod-name: isthmus-0
  type: LoadBalancer
---
# Source: isthmus/templates/services.yaml
# For other regions. The load balancer must forward TCP: no HTTP and no TLS termination.
apiVersion: v1
kind: Service
metadata:
  annotations:
    external-dns.alpha.kubernetes.io/hostname: gw-1.east.example.com
  labels:
    app.kubernetes.io/instance: isthmus
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/version: 0.5.0
  name: isthmus-1
spec:
  externalTrafficPolicy: Local
  ports:
  - name: gateway
    port: 7222
    targetPort: gateway
  selector:
    statefulset.kubernetes.io/pod-name: isthmus-1
  type: LoadBalancer
---
# Source: isthmus/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/instance: isthmus
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/version: 0.5.0
  name: isthmus
spec:
  minReadySeconds: 10
  podManagementPolicy: Parallel
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/instance: isthmus
      app.kubernetes.io/name: isthmus
  serviceName: isthmus
  template:
    metadata:
      annotations:
        checksum/config: abbdc3e1e662f7cd52a945a73856cd037d0327a01a38dcb2636f9e807b12f092
      labels:
        app.kubernetes.io/instance: isthmus
        app.kubernetes.io/name: isthmus
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: isthmus
                  app.kubernetes.io/name: isthmus
              topologyKey: topology.kubernetes.io/zone
            weight: 100
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/instance: isthmus
                app.kubernetes.io/name: isthmus
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
      - args:
        - -c
        - /etc/isthmus/$(POD_NAME).yaml
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        image: isthmus:0.5.0
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: monitor
            scheme: HTTPS
          periodSeconds: 10
          timeoutSeconds: 5
        name: isthmus
        ports:
        - containerPort: 7222
          name: gateway
        - containerPort: 8443
          name: monitor
        readinessProbe:
          httpGet:
            path: /readyz
            port: monitor
            scheme: HTTPS
          periodSeconds: 5
          timeoutSeconds: 5
        resources:
          limits:
            memory: 2Gi
          requests:
            cpu: 500m
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 30
          httpGet:
            path: /livez
            port: monitor
            scheme: HTTPS
          periodSeconds: 2
        volumeMounts:
        - mountPath: /etc/isthmus
          name: config
          readOnly: true
        - mountPath: /run/secrets/tls
          name: tls
          readOnly: true
        - mountPath: /run/secrets/nats-app
          name: secret-nats-app
          readOnly: true
        - mountPath: /run/isthmus
          name: run
        - mountPath: /tmp
          name: tmp
      securityContext:
        fsGroup: 10001
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      volumes:
      - configMap:
          name: isthmus
        name: config
      - name: tls
        secret:
          defaultMode: 288
          secretName: isthmus-tls
      - name: secret-nats-app
        secret:
          defaultMode: 288
          secretName: nats-app
      - emptyDir:
          medium: Memory
          sizeLimit: 1Mi
        name: run
      - emptyDir:
          medium: Memory
          sizeLimit: 8Mi
        name: tmp
---
# Source: isthmus/templates/certificate.yaml
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  labels:
    app.kubernetes.io/instance: isthmus
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: isthmus
    app.kubernetes.io/version: 0.5.0
  name: isthmus
spec:
  dnsNames:
  - isthmus.nats.svc
  - gw-0.east.example.com
  - gw-1.east.example.com
  issuerRef:
    kind: Issuer
    name: isthmus
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  secretName: isthmus-tls
  usages:
  - digital signature
  - server auth
  - client auth
