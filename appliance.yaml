# yaml-language-server: $schema=docs/reference/appliance.schema.json
# Isthmus as the sidecar of a NATS cluster in the region east. It listens on the loopback address only.
#
#   isthmus -c appliance.yaml    starts the server
#   isthmus status               says what is not connected yet, and what to do
#
# Next step: `isthmus import --sidecar` writes this file for your cluster, with its accounts, TLS and a
# standby; see docs/guide/sidecar.md. For a cluster that has gateways, no file is needed; see
# docs/guide/tunnel.md. All keys are in docs/reference/configuration.md.

server_name: east-sidecar
http: 127.0.0.1:8221      # monitoring, and the dashboard at /ui/; a nats-server on this machine keeps 8222
admin: auto               # the socket by which status, reload and the other commands find this server

# The cluster. Its nats-servers need: leafnodes { listen: 127.0.0.1:7422 }
leafnodes:
  remotes:                # one entry for each account
    - url: nats-leaf://127.0.0.1:7422
      account: "$G"       # the account of a cluster without accounts
  # If accounts have imports, replace the next line by a remote with inspect: true, or imports apply twice.
  cluster_has_no_imports: true

# The regions. Add tls and advertise before you listen on another address.
gateway:
  name: east
  listen: 127.0.0.1:7221
  reject_unknown: true
  gateways:
    - name: west          # Isthmus, or nats-servers with a gateway block
      url: nats://127.0.0.1:7223
      deny: ["private.>"] # a rule: these subjects stay in their region
