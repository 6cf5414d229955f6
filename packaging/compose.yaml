# Two regions on one machine: in each a cluster of two nats-servers with two Isthmus servers beside it, an active one and its
# standby. Prometheus and Grafana watch them. Run in the root folder of the repository:
#
#   bun run build && skopeo copy oci-archive:dist/isthmus-0.11.0-image.tar docker-daemon:isthmus:0.11.0
#   packaging/certificates.sh --region east packaging/compose/certificates east-{1,2} east-nats-{1,2} east-inspect
#   packaging/certificates.sh --region west packaging/compose/certificates west-{1,2} west-nats-{1,2} west-inspect
#   packaging/certificates.sh packaging/compose/certificates client
#   chmod -R a+rX packaging/compose/certificates/*/    # for the users in the containers; others cannot open the folder above
#   docker compose -f packaging/compose.yaml up
#
# Every connection needs a certificate, also those of clients:
#
#   cd packaging/compose/certificates/client
#   export NATS_CA=ca.crt NATS_CERT=tls.crt NATS_KEY=tls.key
#   nats -s tls://127.0.0.1:4231 sub 'orders.>'          # at a nats-server of east
#   nats -s tls://127.0.0.1:4232 pub orders.new hello    # at a nats-server of west
#   curl -s --cacert ca.crt https://127.0.0.1:8441/gatewayz
#
# In the browser: https://127.0.0.1:8441/ui/ is the dashboard of east/1, 127.0.0.1:3000/d/sidecars is Grafana.
name: isthmus

x-isthmus: &isthmus
  image: isthmus:0.11.0
  pull_policy: never
  healthcheck: { test: [CMD, isthmus, healthcheck, --timeout, "2"], interval: 10s }
  restart: unless-stopped
  read_only: true
  # The executable loads its S2 compressor from here.
  tmpfs: ["/tmp:exec,size=8m"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-nats: &nats
  image: nats:2.15-alpine
  restart: unless-stopped
  command: ["-c", "/etc/nats/nats-server.conf"]
  read_only: true
  user: "10001:10001"
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  east-1:
    <<: *isthmus
    environment: { NAME: east/1, HOST: east-1, REGION: east, MONITORING: "monitoring.east-1:8443" }
    volumes:
      - ./compose/isthmus.yaml:/etc/isthmus/appliance.yaml:ro
      - ./compose/certificates/east-1:/run/secrets/tls:ro
      - ./compose/certificates/east-inspect:/run/secrets/inspect:ro
      - east-1-state:/var/lib/isthmus
    ports: ["127.0.0.1:8441:8443"]
    networks: { east: { aliases: [monitoring.east-1] }, wan: {} }
  east-2:
    <<: *isthmus
    environment: { NAME: east/2, HOST: east-2, REGION: east, MONITORING: "monitoring.east-2:8443" }
    volumes:
      - ./compose/isthmus.yaml:/etc/isthmus/appliance.yaml:ro
      - ./compose/certificates/east-2:/run/secrets/tls:ro
      - ./compose/certificates/east-inspect:/run/secrets/inspect:ro
      - east-2-state:/var/lib/isthmus
    networks: { east: { aliases: [monitoring.east-2] }, wan: {} }
  west-1:
    <<: *isthmus
    environment: { NAME: west/1, HOST: west-1, REGION: west, MONITORING: "monitoring.west-1:8443" }
    volumes:
      - ./compose/isthmus.yaml:/etc/isthmus/appliance.yaml:ro
      - ./compose/certificates/west-1:/run/secrets/tls:ro
      - ./compose/certificates/west-inspect:/run/secrets/inspect:ro
      - west-1-state:/var/lib/isthmus
    ports: ["127.0.0.1:8442:8443"]
    networks: { west: { aliases: [monitoring.west-1] }, wan: {} }
  west-2:
    <<: *isthmus
    environment: { NAME: west/2, HOST: west-2, REGION: west, MONITORING: "monitoring.west-2:8443" }
    volumes:
      - ./compose/isthmus.yaml:/etc/isthmus/appliance.yaml:ro
      - ./compose/certificates/west-2:/run/secrets/tls:ro
      - ./compose/certificates/west-inspect:/run/secrets/inspect:ro
      - west-2-state:/var/lib/isthmus
    networks: { west: { aliases: [monitoring.west-2] }, wan: {} }

  east-nats-1:
    <<: *nats
    environment: { NAME: east-nats-1, REGION: east, PEER: "nats://east-nats-2:6222" }
    volumes:
      - ./compose/nats.conf:/etc/nats/nats-server.conf:ro
      - ./compose/certificates/east-nats-1:/run/secrets/tls:ro
    ports: ["127.0.0.1:4231:4222"]
    networks: [east]
  east-nats-2:
    <<: *nats
    environment: { NAME: east-nats-2, REGION: east, PEER: "nats://east-nats-1:6222" }
    volumes:
      - ./compose/nats.conf:/etc/nats/nats-server.conf:ro
      - ./compose/certificates/east-nats-2:/run/secrets/tls:ro
    networks: [east]
  west-nats-1:
    <<: *nats
    environment: { NAME: west-nats-1, REGION: west, PEER: "nats://west-nats-2:6222" }
    volumes:
      - ./compose/nats.conf:/etc/nats/nats-server.conf:ro
      - ./compose/certificates/west-nats-1:/run/secrets/tls:ro
    ports: ["127.0.0.1:4232:4222"]
    networks: [west]
  west-nats-2:
    <<: *nats
    environment: { NAME: west-nats-2, REGION: west, PEER: "nats://west-nats-1:6222" }
    volumes:
      - ./compose/nats.conf:/etc/nats/nats-server.conf:ro
      - ./compose/certificates/west-nats-2:/run/secrets/tls:ro
    networks: [west]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    volumes:
      - ./compose/prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./compose/alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - ./compose/certificates/client/ca.crt:/run/secrets/tls/ca.crt:ro
    ports: ["127.0.0.1:9090:9090"]
    networks: [east, west, monitoring]

  # Everyone on this machine has read access without a login.
  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_AUTH_BASIC_ENABLED: "false"
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    volumes:
      - ./compose/grafana-source.yaml:/etc/grafana/provisioning/datasources/isthmus.yaml:ro
      - ./compose/grafana-boards.yaml:/etc/grafana/provisioning/dashboards/isthmus.yaml:ro
      - ./grafana:/var/lib/isthmus-boards:ro
    ports: ["127.0.0.1:3000:3000"]
    networks: [monitoring]

# Losses and sent bytes outlast a container.
volumes: { east-1-state: {}, east-2-state: {}, west-1-state: {}, west-2-state: {} }

networks:
  east:
  west:
  # Between the regions: only gateways. Internal, so that published ports use the network of the region.
  wan: { internal: true }
  monitoring:
