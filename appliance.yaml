# yaml-language-server: $schema=docs/reference/appliance.schema.json
# The configuration of Isthmus, with every key.
#
# As shipped, the server listens on the loopback address: clients on port 4222, gateways on port 7222,
# monitoring on port 8222. A key behind a # is not set; it shows the default unless the comment says
# "Example". Remove the # to set it.
#
#   isthmus -c appliance.yaml        starts the server
#   isthmus check -c appliance.yaml  checks this file; --json prints the result as JSON
#
# Keys and values are the same as in nats-server. A nats-server configuration in JSON works unchanged.
#   durations  500ms, 2s, 1m30s; a number without a unit is in seconds
#   sizes      64KB, 64KiB and 64Ki are 65,536 bytes; 64K is 64,000; a number without a unit is in bytes
#   variables  $NAME without quotes is replaced by the environment variable NAME
#   quotes     are required for texts that begin with $ or *, consist of digits, or are just >: "$SYS",
#              "*.eu", "0123", ">"


# ── This server ───────────────────────────────────────────────────────────────────────────────────────

# Name of this server, unique in the super-cluster (default: a gateway.name with a slash, or an id). Example:
#server_name: isthmus-1

# Tags in /varz and in the system account, whose requests can select servers by them. Example:
#server_tags: ["cloud:aws", "az:1"]

# Key-value pairs in /varz and in the system account. Isthmus itself sets product and
# product_version. Example:
#server_metadata: {team: platform}


# ── Gateways ─────────────────────────────────────────────────────────────────────────────────────────

# Gateway connections to other clusters (default: none).
gateway:
  # Name of this cluster; for a sidecar east/1, or east/* for the number of its URL in gateways. Required.
  name: region-a

  # host:port to listen on for gateway connections, instead of host and port.
  listen: 127.0.0.1:7222

  # Address to listen on for gateway connections (default: 127.0.0.1). Also: net.
  #host: 127.0.0.1

  # Port to listen on for gateway connections; -1 selects a free port.
  #port: 7222

  # host or host:port for other clusters (default: listen address; for 0.0.0.0 one of the machine).
  # Example:
  #advertise: gw.region-a.example.org:7222

  # Maximum number of new gateway connections per second; others are closed (default: no limit). Example:
  #connection_rate: 20

  # Regions to connect to. A server east/1 finds the other servers of its region in the entry east.
  # A server skips its own address, so all regions can use the same list. Example:
  #gateways:
    # Name of the region: west means the gateway west and all servers such as west/1.
    #- name: region-b
      # URLs of the region's servers. For a cluster, one that answers is enough; list each region/server.
      #urls: ["nats://gw1.region-b.example.org:7222", "nats://gw2.region-b.example.org:7222"]
    #- name: region-c
      # URL of a server in the remote cluster. Can be combined with urls.
      #url: nats://gateway:secret@gw.region-c.example.org:7222
      # TLS settings for connections to this remote cluster (default: gateway.tls). Same keys as
      # gateway.tls, except verify*:
      #tls:
        #cert_file: region-c-cert.pem
        #key_file: region-c-key.pem
        #ca_file: region-c-ca.pem
        #insecure: false
        #timeout: 2s
        #pinned_certs: ["e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"]
        #min_version: "1.2"
        #cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
        #allow_insecure_cipher_suites: false
        #curve_preferences: [X25519, CurveP256, CurveP384]
      # Login for connections from this cluster, so that no other cluster can use its name.
      #authorization:
        # User name that only this cluster may use. Also: username.
        #user: region-c
        # Password of this cluster, in plain text or as a bcrypt hash ($2a$...). Also: pass.
        #password: "secret"
        # Another password or hash with which logins are accepted, to rotate the password without an
        # outage.
        #other_password: "secret"
      # Keys that differ from gateway.link for this remote cluster.
      #link:
        #max_age: 10s
        #lanes:
          #- name: alarms
            #subjects: ["alarms.>"]
            #accounts: [OPS]
            #priority: 10
            #max_age: 60s
            #max_pending: 8MB
            #drop: oldest
        #weights: {EU: 3}
        #compression: auto
        #resume: {max_time: 30s, max_bytes: 64MB}
        #price_per_gb: 0.02
    # Rules limit what crosses to and from a remote cluster. The name "*" applies to all clusters without
    # rules of their own, including those learned by gossip. Interest that a rule denies is not reported;
    # messages that a rule denies are counted in /gatewayz with the name of the rule. allow is a boundary:
    # an inbox crosses only as the response to a request, and needs no entry. deny is only a filter.
    #- name: "*"
      # Accounts that may cross, each with its own rules (default: all accounts). Here only orders.> of
      # account EU is sent to other clusters:
      #accounts: {EU: {export: {allow: ["orders.>"]}}}
    #- name: region-d
      #url: nats://gw.region-d.example.org:7222
      # A boundary: only these subjects and their responses cross, in both directions (default: all).
      #allow: ["orders.>", "prices.>"]
      # A filter: these subjects cross in neither direction. deny wins over allow.
      #deny: ["orders.internal.>"]
      # Rules for messages sent to the remote cluster.
      #export:
        # Subjects that may cross, besides responses (default: all).
        #allow: ["orders.>"]
        # Subjects that may not cross. deny wins over allow.
        #deny: ["orders.draft.>"]
      # Rules for messages received from the remote cluster.
      #import:
        #allow: ["prices.>"]
        #deny: ["prices.test.>"]
      #accounts:
        #EU:
          #allow: ["orders.>"]
          #deny: ["orders.internal.>"]
          #export:
            #allow: ["orders.>"]
            #deny: ["orders.draft.>"]
          #import:
            #allow: ["orders.>"]
            #deny: ["orders.test.>"]

  # Login for gateways of other clusters, unless their entry in gateways has its own. Example:
  #authorization:
    # User name that remote gateways must send. Also sent to remotes whose URL has no user. Also:
    # username.
    #user: gateway
    # Password of user. Also: pass.
    #password: "secret"
    # Another password or hash with which logins are accepted, to rotate the password without an
    # outage.
    #other_password: "secret"
    # Time limit for a remote gateway to log in (default: 2s, with TLS tls.timeout plus 1s).
    #timeout: 2s

  # TLS for gateway connections. Both sides verify each other's certificate. Example:
  #tls:
    # PEM file with the certificate chain, used for incoming and outgoing connections.
    #cert_file: gateway-cert.pem
    # PEM file with the private key of cert_file.
    #key_file: gateway-key.pem
    # PEM file with the CA certificates that verify remote gateways (default: the system's CA
    # certificates).
    #ca_file: ca.pem
    # Accepted certificates, as hexadecimal SHA-256 of the DER-encoded public key info.
    #pinned_certs: ["e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"]
    # Minimum TLS version, 1.2 or 1.3.
    #min_version: "1.2"
    # Cipher suites for TLS 1.2, by their Go names (default: suites with forward secrecy).
    #cipher_suites: [TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
    # Allows suites without forward secrecy in cipher_suites.
    #allow_insecure_cipher_suites: false
    # Curves for the key exchange (default: X25519, CurveP256 and CurveP384).
    #curve_preferences: [X25519, CurveP256, CurveP384]
    # Time limit for the TLS handshake, in both directions.
    #timeout: 2s
    # Takes the user name from the remote's certificate. It must be authorization.user.
    #verify_and_map: false
    # Requires that the remote's certificate contains a host or IP address of its URLs in `gateways`.
    #verify_cert_and_check_known_urls: false
    # Does not verify the certificate of a remote that this server connects to. For tests only.
    #insecure: false
    # Gateways always verify each other's certificate. false is accepted with a warning.
    #verify: true

  # Rejects connections from clusters that are not listed in gateways. Also: reject_unknown_cluster.
  #reject_unknown: false

  # Number of retries for a cluster that was learned by gossip, before it is removed.
  #connect_retries: 0

  # Doubles the time between connection attempts from 1s up to 30s, instead of 1s each time.
  #connect_backoff: false

  # Time between two PINGs on a gateway connection, at most 15s (default: ping_interval).
  #ping_interval: 15s

  # Number of unanswered PINGs after which a gateway connection is closed (default: ping_max).
  #ping_max: 2

  # Maximum time a write to a gateway may block before it is closed (default: write_deadline).
  #write_deadline: 10s

  # Maximum size of a gateway's send buffer; further messages are dropped (default: max_pending).
  #max_pending: 64MB

  # For nats-server before 2.9: subjects without interest before interest-only mode; 0: immediately.
  #interest_only_threshold: 0

  # Priorities, drops, compression and resumption on links to other clusters.
  #link:
    # Time after which a waiting message is dropped and counted; 0: never (default: 10s).
    #max_age: 10s
    # Priority queues for a slow link. A message uses the first matching lane, else the lane
    # default. Example:
    #lanes:
      # Name of the lane in monitoring.
      #- name: alarms
        # Subjects of the messages in this lane (default: all).
        #subjects: ["alarms.>"]
        # Lanes with a higher priority are sent first. All other messages have the priority 0.
        #priority: 10
        # Like max_age of the link, for this lane (default: that of the link).
        #max_age: 60s
      #- name: logs
        #subjects: ["logs.>"]
        # Accounts of the messages in this lane (default: all).
        #accounts: [OPS]
        #priority: -10
        # Maximum size of the waiting messages of this lane (default: only max_pending of all lanes).
        #max_pending: 8MB
        # The messages that are dropped over max_pending: oldest or newest.
        #drop: oldest
    # Shares of accounts in a link that is full. An account without an entry has the weight 1. Example:
    #weights: {EU: 3}
    # Compression between two Isthmus servers. auto: if the round trip is above 5 ms, or the region has a price.
    #compression: auto
    # Resumable links: two Isthmus servers reconnect without losing messages.
    #resume:
      # Time for which messages wait for the next connection (default: 30s).
      #max_time: 30s
      # Maximum bytes that are sent and not yet acknowledged by the other side (default: 64MB).
      #max_bytes: 64MB
    # Price of 1,000,000,000 bytes sent, in the currency of your bill. /gatewayz then has the cost (default:
    # none). Example:
    #price_per_gb: 0.02

# The cluster of this server: its name, and routes to its other servers. Example:
#cluster:
  # Name of this cluster. The same as gateway.name, except in a bridge.
  #name: region-a

  # Connects a cluster whose other servers have no gateways to the regions, under its own gateway.name.
  #bridge: false

  # Port to listen on for routes, usually 6222; -1 selects a free port (default: no listener).
  #port: 6222

  # Address to listen on for routes (default: 127.0.0.1). Also: net.
  #host: 127.0.0.1

  # host:port to listen on for routes, instead of host and port.
  #listen: 127.0.0.1:6222

  # URLs of other servers of this cluster. One is enough to find the others. Its own URL is ignored.
  #routes: ["nats-route://isthmus-2:6222"]

  # host or host:port for other servers of the cluster (default: the address that they see). Also:
  # cluster_advertise.
  #advertise: isthmus-1.region-a.example.com

  # Does not advertise the addresses of the other servers to clients.
  #no_advertise: false

  # Login for routes between the cluster's servers.
  #authorization:
    # User name that other servers of the cluster must send. Also sent to servers whose URL has no user. Also:
    # username.
    #user: route

    # Password of user. Also: pass.
    #password: "secret"

    # Another password or hash with which logins are accepted, to rotate the password without an
    # outage.
    #other_password: "secret"

    # Time limit for another server to log in (default: 2s).
    #timeout: 2s

  # Subjects that may cross the routes of this server, in all accounts.
  #permissions:
    # Subjects that this server takes from the other servers (default: all). Also: publish, pub.
    #import: {allow: ["orders.>"], deny: ["orders.audit"]}

    # Subjects that this server gives to the other servers (default: all). Also: subscribe, sub.
    #export: {allow: ["orders.>"], deny: ["orders.audit"]}

  # TLS for routes. Both sides verify each other's certificate. Example:
  #tls:
    # PEM file with the certificate chain, used for incoming and outgoing connections.
    #cert_file: route-cert.pem
    # PEM file with the private key of cert_file.
    #key_file: route-key.pem
    # PEM file with the CA certificates that verify other servers (default: the system's CA certificates).
    #ca_file: ca.pem
    # Accepted certificates, as hexadecimal SHA-256 of the DER-encoded public key info.
    #pinned_certs: ["e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"]
    # Minimum TLS version, 1.2 or 1.3.
    #min_version: "1.2"
    # Cipher suites for TLS 1.2, by their Go names (default: suites with forward secrecy).
    #cipher_suites: [TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
    # Allows suites without forward secrecy in cipher_suites.
    #allow_insecure_cipher_suites: false
    # Curves for the key exchange (default: X25519, CurveP256 and CurveP384).
    #curve_preferences: [X25519, CurveP256, CurveP384]
    # Time limit for the TLS handshake, in both directions.
    #timeout: 2s
    # Does not verify the certificate of a remote that this server connects to. For tests only.
    #insecure: false

  # Maximum number of new routes per second; others are closed (default: no limit).
  #connection_rate: 10

  # Number of retries for a server that was learned from another one, before it is removed.
  #connect_retries: 0

  # Doubles the time between connection attempts from 1s up to 30s, instead of 1s each time.
  #connect_backoff: false

  # Time between two PINGs on a route, at most 30s (default: ping_interval).
  #ping_interval: 30s

  # Number of unanswered PINGs after which a route is closed (default: ping_max).
  #ping_max: 2

  # Maximum time a write to a route may block before it is closed (default: write_deadline).
  #write_deadline: 10s

  # S2 compression on routes (default: accept). With accept, the other server decides. The mode alone is also
  # accepted.
  #compression:
    # off, accept, s2_auto, s2_uncompressed, s2_fast, s2_better or s2_best.
    #mode: s2_auto
    # Round-trip times up to which s2_auto uses s2_uncompressed, s2_fast and s2_better; above: s2_best.
    # Also: thresholds, rtts, rtt.
    #rtt_thresholds: [10ms, 50ms, 100ms]

  # Connections to each nats-server of the cluster; -1: one. The same on all servers.
  #pool_size: 3

  # Accounts with a dedicated route to each nats-server. The same on all servers.
  #accounts: []


# ── Leaf nodes ───────────────────────────────────────────────────────────────────────────────────────

# Leaf node connections: incoming, and outgoing to hubs (default: none). Also: leaf. Example:
#leafnodes:
  # Port to listen on for leaf node connections, usually 7422; -1 selects a free port (default: no listener).
  #port: 7422

  # Address to listen on for leaf node connections (default: 127.0.0.1). Also: net.
  #host: 127.0.0.1

  # host:port to listen on for leaf node connections, instead of host and port.
  #listen: 127.0.0.1:7422

  # host or host:port that leaf nodes use to connect (default: the listen address). Also:
  # leafnode_advertise.
  #advertise: hub.region-a.example.org:7422

  # Maximum number of new leaf node connections per second; others are closed (default: no limit).
  # Example:
  #connection_rate: 100

  # Does not announce this server's address to leaf nodes.
  #no_advertise: false

  # Logins for leaf nodes (default: the users in accounts and authorization). Use one of: user and
  # password, nkey, users.
  #authorization:
    # User name of a single user for all leaf nodes. Cannot be combined with nkey or users. Also:
    # username.
    #user: edge
    # Password of the single user. Also: pass.
    #password: "secret"
    # Another password or hash with which logins are accepted, to rotate the password without an
    # outage.
    #other_password: "secret"
    # Public key (U...) that leaf nodes log in with. Cannot be combined with user or users.
    #nkey: UBEKJNE75OW7NICZ6IHEBSLCX6IPLGCVWQGLOJX5IKWNN7QA2XXR6PRT
    # Account for user or nkey, or for all leaf nodes if no login is configured (default: $G).
    #account: ORDERS
    # Users for leaf nodes, each with its account.
    #users:
      # User name of the leaf node. Also: username.
      #- user: edge-1
        # Password of the leaf node, in plain text or as a bcrypt hash ($2a$...). Also: pass.
        #password: "secret"
        # Another password or hash with which logins are accepted, to rotate the password without an
        # outage.
        #other_password: "secret"
        # Account that the leaf node joins (default: $G).
        #account: ORDERS
    # Time limit for a leaf node to log in (default: 2s, with TLS tls.timeout plus 1s).
    #timeout: 2s

  # TLS settings for accepted leaf node connections.
  #tls:
    # PEM file with the server's certificate chain. Required.
    #cert_file: leaf-cert.pem
    # PEM file with the private key of cert_file.
    #key_file: leaf-key.pem
    # PEM file with the CA certificates that verify peers (default: the system's CA certificates).
    #ca_file: ca.pem
    # Requires a client certificate that was signed by a CA in ca_file.
    #verify: false
    # Like verify, and selects the user by the certificate's e-mail, DNS name, URI or subject.
    #verify_and_map: false
    # Time limit for the TLS handshake.
    #timeout: 2s
    # Accepted certificates, as hexadecimal SHA-256 of the DER-encoded public key info.
    #pinned_certs: ["e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"]
    #min_version: "1.2"
    #cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
    #allow_insecure_cipher_suites: false
    #curve_preferences: [X25519, CurveP256, CurveP384]
    # Maximum number of TLS handshakes per second; others are closed (default: no limit). Example:
    #connection_rate_limit: 100
    # Starts TLS before INFO. auto or a duration: waits that long (auto: 50ms) for the leaf node's TLS.
    # Also: first, immediate.
    #handshake_first: false

  # S2 compression for accepted leaf nodes (default: s2_auto). Not used over WebSocket. The mode alone is
  # also accepted.
  #compression:
    # off, accept, s2_auto, s2_uncompressed, s2_fast, s2_better or s2_best.
    #mode: s2_auto
    # Round-trip times up to which s2_auto uses s2_uncompressed, s2_fast and s2_better; above: s2_best.
    # Also: thresholds, rtts, rtt.
    #rtt_thresholds: [10ms, 50ms, 100ms]

  # Minimum nats-server version of a leaf node, 2.8.0 or later (default: any version). Also:
  # minimum_version.
  #min_version: "2.10.0"

  # Sends accepted leaf nodes no interest or messages of other leaf nodes. Also: isolate.
  #isolate_leafnode_interest: false

  # Time between two connection attempts to a hub. Also: reconnect_delay, reconnect_interval.
  #reconnect: 1s

  # Time limit for the connection to a hub. A remote can have its own dial_timeout.
  #dial_timeout: 1s

  # Time between two PINGs on a leaf node connection (default: ping_interval).
  #ping_interval: 2m

  # Number of unanswered PINGs after which a leaf node connection is closed (default: ping_max).
  #ping_max: 2

  # Maximum time a write to a leaf node or hub may block before it is closed (default: write_deadline).
  #write_deadline: 10s

  # Maximum send buffer of a leaf node or hub; further messages are dropped (default: max_pending).
  #max_pending: 64MB

  # Priorities, drops, compression and resumption on links to leaf nodes and hubs.
  #link:
    # Time after which a waiting message is dropped and counted; 0: never (default: 10s).
    #max_age: 10s
    # Priority queues for a slow link. A message uses the first matching lane, else the lane
    # default. Example:
    #lanes:
      # Name of the lane in monitoring.
      #- name: alarms
        # Subjects of the messages in this lane (default: all).
        #subjects: ["alarms.>"]
        # Lanes with a higher priority are sent first. All other messages have the priority 0.
        #priority: 10
        # Like max_age of the link, for this lane (default: that of the link).
        #max_age: 60s
      #- name: logs
        #subjects: ["logs.>"]
        #priority: -10
        # Maximum size of the waiting messages of this lane (default: only max_pending of all lanes).
        #max_pending: 8MB
        # The messages that are dropped over max_pending: oldest or newest.
        #drop: oldest
    # Compression between two Isthmus servers. auto: if the round trip is above 5 ms, or the region has a price.
    #compression: auto
    # Resumable links: two Isthmus servers reconnect without losing messages.
    #resume:
      # Time for which messages wait for the next connection (default: 30s).
      #max_time: 30s
      # Maximum bytes that are sent and not yet acknowledged by the other side (default: 64MB).
      #max_bytes: 64MB

  # Hubs that this server connects to as a leaf node. Each entry connects one account, or a folder of them.
  #remotes:
    # URLs of servers in one hub cluster. They are tried one after the other.
    #- urls: ["nats-leaf://hub1.example.org:7422", "nats-leaf://hub2.example.org:7422"]
      # Local account that is connected to the hub (default: $G). Also: local.
      #account: ORDERS
      # User name for the login at the hub, for URLs without a login. Also: username.
      #user: leaf
      # Password of user. Also: pass.
      #password: "secret"
      # Credentials file (.creds) for the hub, or a folder (creds/) with a file ACCOUNT.creds for each account.
      # Also: creds.
      #credentials: leaf.creds
      # Subjects that are not accepted from the hub. Also: deny_import.
      #deny_imports: "local.>"
      # Subjects that are not sent to the hub. Also: deny_export.
      #deny_exports: ["local.>", "*.secret"]
      # Reads the cluster's imports over this connection, which logs in to its system account and forwards nothing.
      #inspect: false
      # Takes the hub role on this link, although this server opens the connection.
      #hub: false
      # Sends no interest or messages of other leaf nodes on this link. Also: isolate.
      #isolate_leafnode_interest: false
      # Asks the hub not to advertise the interest of its other leaf nodes. Not for a server with a
      # standby.
      #request_isolation: false
      # Keeps the entry but does not connect.
      #disabled: false
      # Tries the URLs in the order of the list instead of a random order. Also: dont_randomize.
      #no_randomize: false
      # Uses only the configured URLs, not those that the hub announces.
      #ignore_discovered_servers: false
      # Time limit for the hub to send INFO (over WebSocket: after the upgrade).
      #first_info_timeout: 1s
      # Time limit for the connection to this hub (default: leafnodes.dial_timeout).
      #dial_timeout: 1s
      # S2 compression on this link (default: s2_auto). Not used over WebSocket. Same values as
      # leafnodes.compression.
      #compression:
        #mode: s2_auto
        #rtt_thresholds: [10ms, 50ms, 100ms]
      # TLS settings for this hub. If set, TLS is used even if the hub does not require it.
      #tls:
        # PEM file with the certificate chain for hubs that require a client certificate.
        #cert_file: leaf-cert.pem
        # PEM file with the private key of cert_file.
        #key_file: leaf-key.pem
        # PEM file with the CA certificates that verify the hub (default: the system's CA certificates).
        #ca_file: ca.pem
        # Does not verify the hub's certificate. For tests only.
        #insecure: false
        # Same as in leafnodes.tls.
        #timeout: 2s
        #pinned_certs: ["e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"]
        #min_version: "1.2"
        #cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
        #allow_insecure_cipher_suites: false
        #curve_preferences: [X25519, CurveP256, CurveP384]
        # Starts TLS before INFO. Required if the hub has handshake_first. Also: first, immediate.
        #handshake_first: false
      # HTTP proxy for the connection to the hub (CONNECT method).
      #proxy:
        # URL of the proxy: http://host:port or https://host:port. Required.
        #url: https://proxy.example.org:3128
        # User name for the proxy.
        #username: proxy
        # Password for the proxy.
        #password: "secret"
        # Time limit for the proxy to connect to the hub (default: dial_timeout).
        #timeout: 1s
        # TLS settings for a proxy with an https:// URL.
        #tls:
          # PEM file with the certificate chain for a proxy that requires a client certificate.
          #cert_file: proxy-cert.pem
          # PEM file with the private key of cert_file.
          #key_file: proxy-key.pem
          # PEM file with the CA certificates that verify the proxy (default: the system's CA
          # certificates).
          #ca_file: proxy-ca.pem
          # Does not verify the certificate of the proxy. For tests only.
          #insecure: false
          # Time limit for the TLS handshake.
          #timeout: 2s
          # Same as in gateway.tls.
          #min_version: "1.2"
          #cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
          #allow_insecure_cipher_suites: false
          #curve_preferences: [X25519, CurveP256, CurveP384]
    # URL of a hub: nats-leaf://, nats://, tls://, ws:// or wss://. A user without a password is a token.
    #- url: wss://hub.example.org:443/base
      # Token for the login at the hub, instead of user and password.
      #token: "secret"
      # Nkey seed (SU...) for the login at the hub. Cannot be combined with credentials. Also: seed.
      #nkey: $LEAF_SEED
      # Requests WebSocket compression (permessage-deflate) for ws:// and wss:// URLs. Also: ws_compress,
      # websocket_compress, websocket_compression.
      #ws_compression: false
      # Accepted for compatibility, without effect: WebSocket frames to a hub are always masked. Also:
      # websocket_no_masking.
      #ws_no_masking: false

# WebSocket listener for clients and leaf nodes (default: none). Also: ws. Example:
#websocket:
  # Port to listen on for WebSocket connections; -1 selects a free port (default: no listener).
  #port: 8443

  # Address to listen on for WebSocket connections (default: 127.0.0.1). Also: net.
  #host: 127.0.0.1

  # host:port to listen on for WebSocket connections, instead of host and port.
  #listen: 127.0.0.1:8443

  # host or host:port announced for WebSocket connections (default: the listen address).
  #advertise: hub.region-a.example.org:443

  # Maximum number of new WebSocket connections per second; others are closed (default: no limit).
  # Example:
  #connection_rate: 100

  # Accepts ws:// connections without TLS. Either no_tls or tls is required.
  #no_tls: false

  # TLS settings for wss:// connections. Same keys as leafnodes.tls:
  #tls:
    #cert_file: websocket-cert.pem
    #key_file: websocket-key.pem
    #ca_file: ca.pem
    #verify: false
    #verify_and_map: false
    #timeout: 2s
    #pinned_certs: ["e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"]
    #min_version: "1.2"
    #cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
    #allow_insecure_cipher_suites: false
    #curve_preferences: [X25519, CurveP256, CurveP384]

  # Allows WebSocket compression (permessage-deflate) for clients that request it. Also: compress.
  #compression: false

  # Requires that an Origin header names the host of the request.
  #same_origin: false

  # Accepted Origin headers, with scheme, host and port (default: any). Also: allowed_origin,
  # allow_origins, allow_origin, origins, origin.
  #allowed_origins: ["https://app.example.org"]

  # Time limit for the WebSocket upgrade request.
  #handshake_timeout: 2s

  # User for WebSocket clients and leaf nodes without credentials (default: no_auth_user).
  #no_auth_user: alice


# ── Clients ──────────────────────────────────────────────────────────────────────────────────────────

# host:port to listen on for clients, instead of host and port.
listen: 127.0.0.1:4222

# Address to listen on for clients (default: 127.0.0.1). Also: net.
#host: 127.0.0.1

# Port to listen on for clients; -1 selects a free port.
#port: 4222

# host or host:port announced to clients (default: the listen address). Example:
#client_advertise: nats.region-a.example.org:4222

# TLS settings for client connections and https monitoring (default: no TLS). Example:
#tls:
  #cert_file: client-cert.pem
  #key_file: client-key.pem
  #ca_file: ca.pem
  # Same as in leafnodes.tls. With verify_and_map, users need no password.
  #verify: false
  #verify_and_map: false
  #timeout: 2s
  #pinned_certs: ["e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"]
  #min_version: "1.2"
  #cipher_suites: [TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
  #allow_insecure_cipher_suites: false
  #curve_preferences: [X25519, CurveP256, CurveP384]
  # Maximum number of TLS handshakes per second; others are closed (default: no limit). Example:
  #connection_rate_limit: 100
  # Starts TLS before INFO. auto or a duration: waits that long (auto: 50ms) for the client's TLS. Also:
  # first, immediate.
  #handshake_first: false

# Also accepts clients without TLS when tls is set.
#allow_non_tls: false

# Maximum number of new clients per second; others are closed (default: no limit). Example:
#connection_rate: 500

# Maximum number of client connections; 0 and -1 allow none. Also: max_conn.
#max_connections: 64Ki

# Maximum size of a message from a client, including headers.
#max_payload: 1MB

# Maximum length of a protocol line from a client, without the payload.
#max_control_line: 4KB

# Maximum size of a client's send buffer before it is closed as a slow consumer.
#max_pending: 64MB

# Maximum number of subscriptions per client; 0 and -1: no limit. Also: max_subs.
#max_subscriptions: 0

# Maximum number of tokens in the subject of a subscription (default: no limit). Also:
# max_subscription_tokens. Example:
#max_sub_tokens: 16

# Maximum time a write to a client may block before it is closed as a slow consumer.
#write_deadline: 10s

# Time between PINGs to a client. Gateways get a PING at least every 15s.
#ping_interval: 2m

# Number of unanswered PINGs after which a connection is closed as stale.
#ping_max: 2


# ── Accounts and users ───────────────────────────────────────────────────────────────────────────────

# Accounts, whose messages are not visible in others (default: those of leafnodes.remotes). Example:
#accounts:
  #ORDERS:
    # Users of this account.
    #users:
      # User name. It must be unique across all accounts. Also: username.
      #- user: alice
        # Password, in plain text or as a bcrypt hash ($2a$...). Also: pass.
        #password: $ALICE_PASSWORD
        # Another password or hash with which logins are accepted, to rotate the password without an
        # outage.
        #other_password: "secret"
        # Connection types that the user may use (default: all). Also: connection_types, clients.
        #allowed_connection_types: [STANDARD, LEAFNODE]
        # Subjects the user may publish and subscribe to (default: default_permissions, or all subjects).
        # Also: permission, authorization.
        #permissions:
          # Subjects the user may publish to. For a leaf node: what it may send to this server. Also: pub,
          # import. A subject or a list of subjects is short for allow.
          #publish:
            # Allowed subjects (default: all).
            #allow: ["orders.>", "_INBOX.>"]
            # Denied subjects. deny wins over allow.
            #deny: orders.audit
          # Subjects the user may subscribe to ("orders.> workers": in that queue group). Leaf node: may
          # receive. Also: sub, export.
          #subscribe: {allow: ["orders.> workers", "_INBOX.>"], deny: ["orders.audit"]}
          # Allows replies to received requests. Other messages need publish.allow. Also: allow_response,
          # publish_allow_responses. true allows one reply within two minutes.
          #allow_responses:
            # Maximum number of replies to one request; -1: no limit. Also: max_msgs, max_messages,
            # max_responses.
            #max: 1
            # Time after the request in which replies are allowed. Also: expiration, ttl.
            #expires: 2m
      # Public key (U...) of a user that logs in with an nkey.
      #- nkey: UBEKJNE75OW7NICZ6IHEBSLCX6IPLGCVWQGLOJX5IKWNN7QA2XXR6PRT
    # Permissions of users in this account that have no permissions of their own.
    #default_permissions:
      #publish: {allow: ">", deny: ["admin.>"]}
      #subscribe: {allow: ">", deny: ["admin.>"]}
      #allow_responses: {max: 1, expires: 2m}
    # Allows the account to use JetStream of other servers (default: only $G, if there are no other accounts).
    #jetstream: true
    # Limits of the account and of its connections.
    #limits:
      # Maximum number of connections, including leaf nodes (default or -1: no limit). Also: max_conn.
      #max_connections: 1000
      # Maximum number of subscriptions per connection (default or -1: the server's limit). Also:
      # max_subs.
      #max_subscriptions: 5000
      # Maximum size of a message, also to a hub (default or -1: the server's limit). Also: max_pay.
      #max_payload: 64KB
      # Maximum number of leaf node connections (default or -1: no limit). Also: max_leafs.
      #max_leafnodes: 20
    # Streams and services that other accounts may import.
    #exports:
      # Subjects whose messages other accounts may import. Either stream or service.
      #- stream: "prices.>"
        # Accounts that may import it (default: all).
        #accounts: [SALES]
      # Subjects on which this account answers requests of other accounts.
      #- service: "stock.*"
        # Type of response: single, stream or chunked (default: single). Also: response.
        #response_type: single
        # Time limit for a response, or between two responses of a stream (default: 2m). Also:
        # response_threshold, response_max_time, response_time.
        #threshold: 2m
    # Subject mappings, applied to messages that clients and leaf nodes publish. Also: maps. Functions: $1
    # or {{wildcard(1)}}, partition, split, splitfromleft, splitfromright, slicefromleft, slicefromright,
    # left, right and random.
    #mappings:
      #"old.*": "orders.{{wildcard(1)}}"
      # One destination, or a list of destinations with weights of at most 100% in total. The rest keeps
      # its subject.
      #"orders.new":
        # Subject that replaces the published one. Also: dest.
        #destination: orders.v2
        # Share of the messages, in percent.
        #weight: 10%
        # Cluster in which this destination applies, instead of those without a cluster (default: any).
        #cluster: region-a
  #SALES:
    # Streams and services imported from other accounts.
    #imports:
      # Imports messages from another account. Either stream or service.
      #- stream:
          # Account with the export.
          #account: ORDERS
          # Subject in that account. It must match the exported subject.
          #subject: "prices.>"
        # Prefix for the subjects of an imported stream. Cannot be combined with to.
        #prefix: orders
      # Imports a service: the other account answers the requests.
      #- service: {account: ORDERS, subject: "stock.*"}
        # Subject in this account (default: the same subject).
        #to: "ask.stock.*"
        # Sends details about the requester to the answering account (default: false).
        #share: false
  #SYS:
    #users: [{user: admin, password: $ADMIN_PASSWORD}]

# Subject mappings of account $G. Also: maps. Example:
#mappings: {"old.*": {destination: "new.{{wildcard(1)}}", weight: 100%, cluster: region-a}}

# System account, in operator mode its public key. Must be the same on all servers. Also: system.
#system_account: "$SYS"

# Operator JWT, or a file with it. A list for several operators. Also: operators, root, roots,
# root_operator, root_operators. In operator mode, accounts and users cannot be configured here: users log
# in with .creds files, and leaf node remotes use the public key of an account. Example:
#operator: operator.jwt

# Public keys of trusted operators, instead of operator. Also: trusted. Example:
#trusted_keys: [OCJSAVKGFAAYAII6YFN6ATHQWOXGBDSFE5QTEDEJI5Z2P6DIP4K5INIT]

# Bearer JWT for clients that connect without a JWT (default: they are rejected). Example:
#default_sentinel: "eyJ0eXAiOiJKV1QiLCJhbGciOiJl..."

# Source of account JWTs: MEMORY (resolver_preload), URL(https://...) or a directory. Also:
# account_resolver, accounts_resolver. Default: the URL in the operator JWT. Example:
#resolver:
  # full: stores all accounts; cache: stores accounts in use; memory: same as MEMORY.
  #type: full
  # Directory for the account JWTs, one file <public key>.jwt each. Created if missing.
  #dir: ./jwt
  # Allows the operator to delete accounts by a request (default: false). Only for type full.
  #allow_delete: true
  # Deletes the file of a deleted account (default: false, renames it to .jwt.deleted).
  #hard_delete: false
  # Time between two synchronizations with other resolvers (default: 1m). Only for type full.
  #interval: 1m
  # Maximum number of stored accounts (default: no limit, with type cache 1000).
  #limit: 10000
  # Time after which a cache removes an account (default: no time limit).
  #ttl: 1h
  # Time limit for other resolvers to return an account (default: 1900ms).
  #timeout: 1900ms

# TLS settings for the URL resolver (default: the system's CA certificates). Example:
#resolver_tls:
  # PEM file with the certificate chain for a resolver that requires a client certificate.
  #cert_file: resolver-cert.pem
  # PEM file with the private key of cert_file.
  #key_file: resolver-key.pem
  # PEM file with the CA certificates that verify the resolver (default: the system's CA certificates).
  #ca_file: resolver-ca.pem
  # Does not verify the certificate of the resolver. For tests only.
  #insecure: false

# Account JWTs by public key. A directory resolver keeps the newer of two versions. Example:
#resolver_preload:
  #ABSZOASBWMBDPJNGGA22VHKJ4FLI4WWQFGYPIAL7TL3TZECWMRJ7RXWF: "eyJ0eXAiOiJKV1QiLCJhbGciOiJl..."

# Accounts that may be used, in addition to the system account (default: all). Example:
#resolver_pinned_accounts: [ABSZOASBWMBDPJNGGA22VHKJ4FLI4WWQFGYPIAL7TL3TZECWMRJ7RXWF]

# User for clients without credentials (default: they are rejected if users are configured). Example:
#no_auth_user: alice

# Users that belong to no configured account, and the login timeout. Use one of: user and password, token,
# users. Example:
#authorization:
  # User name of a single user in account $G. Cannot be combined with users, token or users in accounts.
  # Also: username.
  #user: bob
  # Password of user, in plain text or as a bcrypt hash ($2a$...). Also: pass.
  #password: "secret"
  # Another password or hash with which logins are accepted, to rotate the password without an
  # outage.
  #other_password: "secret"
  # Token that clients log in with, instead of a user name. They join account $G.
  #token: "secret"
  # Another token with which logins are accepted, to rotate the token without an outage.
  #other_token: "secret"
  # Users of account $G.
  #users:
    #- user: bob
      #password: "secret"
      # Another password or hash with which logins are accepted, to rotate the password without an
      # outage.
      #other_password: "secret"
      #allowed_connection_types: [STANDARD]
      #permissions:
        #publish: {allow: ["orders.>"], deny: ["orders.audit"]}
        #subscribe: {allow: ["orders.>"], deny: ["orders.audit"]}
        #allow_responses: {max: 1, expires: 2m}
    #- nkey: UBEKJNE75OW7NICZ6IHEBSLCX6IPLGCVWQGLOJX5IKWNN7QA2XXR6PRT
  # Permissions of users in this block that have no permissions of their own. Also: default_permission,
  # permissions.
  #default_permissions:
    #publish: {allow: ["orders.>"], deny: ["orders.audit"]}
    #subscribe: {allow: ["orders.>"], deny: ["orders.audit"]}
    #allow_responses: {max: 1, expires: 2m}
  # Time limit for a client to log in (default: 2s, with TLS tls.timeout plus 1s).
  #timeout: 2s


# ── Monitoring ───────────────────────────────────────────────────────────────────────────────────────

# host:port for monitoring over HTTP (default: no monitoring).
http: 127.0.0.1:8222

# Port for monitoring over HTTP, on the address for clients. Instead of http. Also: monitor_port. Example:
#http_port: 8222

# host:port for monitoring over HTTPS, with the certificate of tls (default: none). Example:
#https: 127.0.0.1:8443

# Port for monitoring over HTTPS, on the address for clients. Instead of https. Example:
#https_port: 8443

# Base path of the monitoring endpoints.
#http_base_path: /


# ── Logging ──────────────────────────────────────────────────────────────────────────────────────────

# Logs debug messages.
#debug: false

# Logs every received protocol line, without payloads. Slow.
#trace: false

# Accepted for compatibility, without effect: trace always includes the system account.
#trace_verbose: false

# Adds the time to each log line.
#logtime: true

# text (nats-server's format) or json (one object per line).
#log_format: text

# Log file (default: standard error). Also: logfile. Example:
#log_file: isthmus.log

# Size at which the log file is rotated (default: never). Also: logfile_size_limit. Example:
#log_size_limit: 100MB

# Number of log files to keep, including the current one (default: all). Also: logfile_max_num. Example:
#log_max_num: 10


# ── The process ──────────────────────────────────────────────────────────────────────────────────────

# Unix socket for commands such as reload, stop and tap (default: none). The path alone is also accepted.
# Example:
#admin:
  # Path of the socket. A leftover socket file of a stopped server is replaced. Example:
  #socket: /run/isthmus/admin.sock
  # File permissions of the socket.
  #mode: "0600"

# Forwards ordinary messages in WebAssembly. Turn it off only to rule out a fault in it.
#fast_path: true

# File for the process id. Also: pidfile. Example:
#pid_file: isthmus.pid

# Directory for isthmus_<pid>.ports, a JSON file with the addresses the server listens on. Example:
#ports_file_dir: /run/isthmus

# Lame duck mode: time over which clients and leaf nodes are closed.
#lame_duck_duration: 2m

# Lame duck mode: wait before the first client is closed. Part of lame_duck_duration.
#lame_duck_grace_period: 10s
