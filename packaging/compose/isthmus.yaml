# The configuration of all four Isthmus servers. compose.yaml sets NAME, such as east/1, HOST, REGION, and MONITORING, an
# address in the network of the region, which other regions cannot reach.
http: 127.0.0.1:8222        # for the commands of isthmus in the container
https: $MONITORING          # for Prometheus and the browser
tls: { cert_file: /run/secrets/tls/tls.crt, key_file: /run/secrets/tls/tls.key }
gateway:
  name: $NAME
  listen: 0.0.0.0:7222
  advertise: $HOST
  tls:
    cert_file: /run/secrets/tls/tls.crt
    key_file: /run/secrets/tls/tls.key
    ca_file: /run/secrets/tls/ca.crt
    verify_cert_and_check_known_urls: true      # nats-servers and clients have certificates of the same authority
  reject_unknown: true
  gateways:                 # the same list for all: each server skips its own URL
    - { name: east, urls: ["nats://east-1:7222", "nats://east-2:7222"] }
    - { name: west, urls: ["nats://west-1:7222", "nats://west-2:7222"] }
leafnodes:
  remotes:
    - urls: ["nats-leaf://${REGION}-nats-1:7422", "nats-leaf://${REGION}-nats-2:7422"]
      tls: { cert_file: /run/secrets/tls/tls.crt, key_file: /run/secrets/tls/tls.key, ca_file: /run/secrets/tls/region.crt }
      compression: "off"
    # Reads the cluster's imports. Without it, imported events would arrive twice, and imported services run twice.
    - urls: ["nats-leaf://${REGION}-nats-1:7422", "nats-leaf://${REGION}-nats-2:7422"]
      tls: { cert_file: /run/secrets/inspect/tls.crt, key_file: /run/secrets/inspect/tls.key, ca_file: /run/secrets/inspect/region.crt }
      inspect: true
