# Values of the chart. docs/how-to/kubernetes.md has an example. As in the chart of NATS, everything in a `merge` is merged
# into what the chart writes.

# For all charts of a release.
global:
  image:
    # The registry to which you have pushed the image. Required.
    registry: ""
    pullPolicy: ""
    # Secrets with a login at the registry.
    pullSecretNames: []
  # Labels of everything that the chart creates.
  labels: {}

# Another name than isthmus in labels and names.
nameOverride: ""
# The whole name. Default: that of the release, with isthmus if it does not contain it.
fullnameOverride: ""

# The configuration of Isthmus.
config:
  gateway:
    # Name of this region, such as east. Required.
    name: ""
    port: 7222
    # All regions, the same list in every region. Required. The chart runs one server for each URL of this region, at most
    # two: east/0 and east/1. Other regions and the other server of this one must be able to reach each URL.
    gateways: []
    # - { name: east, urls: ["nats://gw-0.east.example.com:7222", "nats://gw-1.east.example.com:7222"] }
    tls:
      # Secret with tls.crt, tls.key and ca.crt, for gateways and monitoring. Default: cert-manager creates it.
      secretName: ""
  leafnodes:
    # How Isthmus connects to the NATS cluster beside it: an entry for each account, with the keys of `leafnodes.remotes`.
    # Give these users the connection type LEAFNODE. Deny that type to all others, and publishing to $SYS.REQ.*.PING.CONNZ.
    remotes: []
    # - urls: ["nats-leaf://nats-0.nats-headless.nats:7422", "nats-leaf://nats-1.nats-headless.nats:7422"]
    #   account: APP
    #   credentials: /run/secrets/nats-app/isthmus.creds
    #   tls: { ca_file: /run/secrets/nats-app/ca.crt }
    #   compression: "off"  # the cluster is near, and compression takes processor time of both
    # One more entry reads the cluster's imports, with a user of its system account. Without it, imported events arrive
    # twice, and imported services run twice.
    # - urls: ["nats-leaf://nats-0.nats-headless.nats:7422", "nats-leaf://nats-1.nats-headless.nats:7422"]
    #   inspect: true
    #   credentials: /run/secrets/nats-inspect/inspect.creds
    #   tls: { ca_file: /run/secrets/nats-app/ca.crt }
  # Accounts of further pairs of sidecars, such as { b: [BILLING] }; the same in every region. Each pair adds a container to
  # both pods, with ports that are 10 higher than those of the previous letter.
  pairs: {}
  monitor:
    port: 8443
  # Any other keys of the configuration.
  merge: {}

# Secrets with passwords and credentials. Each is the folder /run/secrets/NAME.
secretNames: []

# The certificate that cert-manager issues. All regions need the same certificate authority.
certificate:
  issuerRef: { kind: Issuer, name: isthmus }
  merge: {}

container:
  image:
    # registry and pullPolicy: instead of those in global.image
    repository: isthmus
    # Default: the version of the chart.
    tag: ""
  # Environment variables: a text, or a map such as { valueFrom: … }.
  env: {}
  merge: {}

podTemplate:
  # By topologyKey, such as topology.kubernetes.io/zone: { maxSkew: 1, whenUnsatisfiable: DoNotSchedule }
  topologySpreadConstraints: {}
  # Restarts the servers, one after the other, when the configuration changes.
  configChecksumAnnotation: true
  merge: {}

statefulSet:
  merge: {}

# The address of a server for other regions: a service for each server.
service:
  merge: {}

podDisruptionBudget:
  enabled: true
  merge: {}

# Gateways are reachable from everywhere, monitoring from the pods of this Kubernetes cluster, and nothing else.
networkPolicy:
  enabled: true
  merge: {}

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  merge: {}
