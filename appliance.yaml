# yaml-language-server: $schema=docs/reference/appliance.schema.json
# Runs Isthmus as a gateway box, which connects the clients and edge servers of the region "east" to other
# regions. Start it with `isthmus -c appliance.yaml`. To add a second region, start examples/west.yaml.
#
# This example has neither passwords nor TLS, so it listens on the loopback address only. For a real site,
# follow docs/tutorials/gateway-box.md. All keys are described in docs/reference/configuration.md.

server_name: east-box
listen: 127.0.0.1:4222    # for clients
http: 127.0.0.1:8222      # monitoring and the dashboard (/ui/)
admin: auto               # the Unix socket for `isthmus status`, `isthmus reload` and other commands

leafnodes:
  listen: 127.0.0.1:7422  # for edge servers

# No other region is listed here, so the box waits for one to connect, and then connects back to it.
gateway:
  name: east
  listen: 127.0.0.1:7222
  link:
    compression: 1        # a zstd level; the default, auto, does not compress a link as short as this one
