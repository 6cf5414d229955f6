# yaml-language-server: $schema=../docs/reference/appliance.schema.json
# Runs Isthmus as a sidecar, which connects the NATS cluster in the region "east" to other regions.
# This example listens on the loopback address only, and leaves the usual ports free for a nats-server.
# The packages and the container image install it as /etc/isthmus/appliance.yaml.
#
#   isthmus -c FILE    starts the server
#   isthmus status     shows what is not connected yet, and what to do about it
#
# For a real cluster, `isthmus import --sidecar` generates this file with your accounts, TLS and a
# standby; see docs/tutorials/sidecar.md. If your clusters already have gateways, use a tunnel, which needs
# no file; see docs/tutorials/tunnel.md. All keys are described in docs/reference/configuration.md.

server_name: east-sidecar
http: 127.0.0.1:8221      # monitoring and the dashboard (/ui/); leaves port 8222 free for nats-server
admin: auto               # the Unix socket for `isthmus status`, `isthmus reload` and other commands

# The local cluster, which Isthmus joins as a leaf node.
# Its nats-servers need: leafnodes { listen: 127.0.0.1:7422 }
leafnodes:
  remotes:                # one entry for each account
    - url: nats-leaf://127.0.0.1:7422
      account: "$G"       # the default account, for a cluster that defines no accounts
  # If any account has imports, replace the next line with a remote that sets inspect: true.
  # Otherwise, imported messages arrive twice.
  cluster_has_no_imports: true

# The other regions. Add tls and advertise before you listen on any other address.
gateway:
  name: east
  listen: 127.0.0.1:7221
  reject_unknown: true
  gateways:
    - name: west          # another Isthmus, or nats-servers with a gateway block
      url: nats://127.0.0.1:7223
      # These subjects are not forwarded in either direction. Remove $JS.> to use JetStream across regions.
      # A deny rule is only a filter; to protect data, see docs/how-to/data-in-a-region.md.
      deny: ["private.>", "$JS.>"]
