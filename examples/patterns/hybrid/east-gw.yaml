# yaml-language-server: $schema=../../../docs/reference/appliance.schema.json
# Isthmus beside cluster east: leaf node of the cluster, gateway to other regions, hub for edge servers.
server_name: east-gw
listen: 127.0.0.1:4314
http: 127.0.0.1:8314

gateway:
  # Must differ from the name of the cluster. With a standby, the two are named east/1 and east/2.
  name: east-gw
  listen: 127.0.0.1:7314
  authorization: { user: gateway, password: $GATEWAY_PASSWORD }
  reject_unknown: true
  gateways:
    - name: west
      urls: ["nats://127.0.0.1:7315"]

leafnodes:
  # Edge servers connect here. They do not receive each other's interest.
  listen: 127.0.0.1:7514
  authorization:
    users:
      - { user: edge-1, password: $EDGE_1_PASSWORD }
      - { user: edge-2, password: $EDGE_2_PASSWORD }
  isolate_leafnode_interest: true

  # One connection to the cluster, to any of its servers.
  remotes:
    - urls: [$EAST_1_LEAF, $EAST_2_LEAF, $EAST_3_LEAF]
  # This cluster has no accounts. Beside one that has, replace this line by a remote with inspect: true.
  cluster_has_no_imports: true
