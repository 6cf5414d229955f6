# A nats-server with a tunnel at its gateway address, for one host of a super-cluster. The folder ./nats has that server's
# nats.conf and certificates, unchanged, and user 10001 can read them. To take the tunnel out, start your old file again.
#
#   skopeo copy oci-archive:isthmus-0.11.0-image.tar docker-daemon:isthmus:0.11.0
#   docker compose -f compose-tunnel.yaml up --detach
#   docker compose -f compose-tunnel.yaml exec tunnel isthmus status
#
# If the tunnel cannot start, the nats-server starts with plain gateways, and `isthmus status` says why. A nats-server that is
# already running cannot fall back by itself. To enter or leave a bypass, or to apply a change of the `gateway` block, run
# `docker compose down` and then `up`: with `restart`, the two containers are never stopped at the same time.
#
# A tunnel's rules are a traffic filter. They do not keep data in a region, and they are off in a bypass.
name: nats

# The tunnel reads the nats-server's files as that server does. Put the variables of nats.conf here, under `environment`.
x-both: &both
  network_mode: service:network
  user: "10001:10001"
  working_dir: /etc/nats
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # Holds the address and the ports, as in a pod. A container that restarts gets a new network, so if the tunnel held it,
  # its restart would cut off the nats-server.
  network:
    image: nats:2.15-alpine
    entrypoint: [sleep, infinity]
    init: true
    user: "10001:10001"
    restart: unless-stopped
    # Clients, routes and gateways.
    ports: ["4222:4222", "6222:6222", "7222:7222"]

  tunnel:
    <<: *both
    image: isthmus:0.11.0
    pull_policy: never
    command: [tunnel, run, --nats-conf, /etc/nats/nats.conf, --write, /run/isthmus/nats.conf, --admin, /run/isthmus/admin.sock]
    # Docker reports a frozen tunnel as unhealthy, but does not restart it.
    healthcheck: { test: [CMD, isthmus, healthcheck, --live], interval: 30s, start_period: 30s, start_interval: 1s }
    volumes: ["./nats:/etc/nats:ro", "run:/run/isthmus", "tunnel:/var/lib/isthmus"]

  nats:
    <<: *both
    image: nats:2.15-alpine
    command: [-c, /run/isthmus/nats.conf]
    # A healthy tunnel has written that file, also in bypass. Compose stops the tunnel last.
    depends_on: { tunnel: { condition: service_healthy } }
    # For JetStream, add the volume of its store_dir.
    volumes: ["./nats:/etc/nats:ro", "run:/run/isthmus:ro"]

volumes:
  tunnel: {}
  # This volume is in memory, and keeps its files while either container runs. Docker ignores `depends_on` after a reboot, so
  # the nats-server must not find the file of an earlier start.
  run: { driver_opts: { type: tmpfs, device: tmpfs, o: mode=1777 } }
