# Docker image with an executable of `bun run build`. Run in the root folder of the repository:
#
#   bun run build
#   docker build -f packaging/Dockerfile -t isthmus .
#   docker run --read-only --tmpfs /tmp:exec --cap-drop ALL -v ./east.yaml:/etc/isthmus/appliance.yaml:ro -p 7222:7222 isthmus
#
# Without a file of your own it listens on the loopback address of the container only. TERM stops it at once; if clients
# have a second server, send USR2 instead (docker stop --signal USR2 --timeout 150), which closes them one by one.
FROM gcr.io/distroless/base-debian12:nonroot
ARG TARGETARCH
COPY --chmod=0755 dist/isthmus-*-linux-$TARGETARCH /usr/local/bin/isthmus
COPY appliance.yaml /etc/isthmus/appliance.yaml
# Bun would collect garbage every second, and each collection delays messages by 1 to 3 ms.
ENV BUN_GC_TIMER_INTERVAL=10000
USER 10001:10001
# For the admin socket. WORKDIR creates the folder for this user, and the volume keeps it writable.
WORKDIR /run/isthmus
VOLUME /run/isthmus
WORKDIR /etc/isthmus
# Clients, leaf nodes, gateways, monitoring.
EXPOSE 4222 7422 7222 8222 8443
# Asks /run/isthmus/admin.sock or http://127.0.0.1:8222. Use --admin or --url if the server has another address.
HEALTHCHECK --interval=10s --timeout=3s --start-period=5s --retries=3 \
  CMD ["/usr/local/bin/isthmus", "healthcheck", "--timeout", "2"]
ENTRYPOINT ["/usr/local/bin/isthmus"]
CMD ["-c", "/etc/isthmus/appliance.yaml"]
