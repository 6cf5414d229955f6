module isthmus/nats-conf-vectors

go 1.27.0

require github.com/nats-io/nats-server/v2 v2.15.2
