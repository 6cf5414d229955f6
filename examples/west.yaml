# yaml-language-server: $schema=../docs/reference/appliance.schema.json
# Runs a gateway box for the region "west", which connects to the box of appliance.yaml on the same machine.
# Start that box first, and then run `isthmus -c examples/west.yaml`.

server_name: west-box
listen: 127.0.0.1:4223    # for clients
http: 127.0.0.1:8223      # monitoring and the dashboard (/ui/)

gateway:
  name: west
  listen: 127.0.0.1:7223
  link:
    compression: 1        # a zstd level; the default, auto, does not compress a link as short as this one
  gateways:
    - name: east
      url: nats://127.0.0.1:7222
