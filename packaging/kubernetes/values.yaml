# An example region. isthmus.yaml has its manifests, for those who do not use Helm. After a change, write them anew:
#
#   helm template isthmus packaging/helm/isthmus -n nats -f packaging/kubernetes/values.yaml > packaging/kubernetes/isthmus.yaml
config:
  gateway:
    name: east
    gateways:
      - { name: east, urls: ["nats://gw-0.east.example.com:7222", "nats://gw-1.east.example.com:7222"] }
      - { name: west, urls: ["nats://gw-0.west.example.com:7222", "nats://gw-1.west.example.com:7222"] }
  leafnodes:
    remotes:
      - urls: ["nats-leaf://nats-0.nats-headless.nats:7422", "nats-leaf://nats-1.nats-headless.nats:7422"]
        account: APP
        credentials: /run/secrets/nats-app/isthmus.creds
        tls: { ca_file: /run/secrets/nats-app/ca.crt }
        compression: "off"              # the cluster is near
secretNames: [nats-app]
