# In a clone: docker build --file docs/Dockerfile --tag diskeyval .
# The base image needs a glibc that is no older than that of the Rust image, and `sh` and `find`.
ARG RUST_IMAGE=rust:1.100-bookworm
ARG BASE_IMAGE=debian:bookworm-slim

FROM $RUST_IMAGE AS build
WORKDIR /source
COPY . .
# Unlike ring, AWS-LC has a post-quantum key exchange.
RUN cargo install --locked --path diskeyval-mio/cli --features aws-lc-rs --root /installed

FROM $BASE_IMAGE
COPY --from=build /installed/bin/diskeyval /usr/bin/
COPY LICENSE docs/NOTICES /usr/share/doc/diskeyval/
RUN mkdir /data /certs && chown 65532:65532 /data /certs
USER 65532:65532
VOLUME /data
# Members and remote clients, Redis clients, the monitor.
EXPOSE 8050 6379 9100
# A linearizable read, at the socket that the variables name or in /data. With `ctl`,
# DISKEYVAL_CONNECT cannot lead to another node. Turn it off in Swarm, whose DNS lists only healthy
# tasks.
HEALTHCHECK --interval=10s --timeout=5s --start-period=1m \
    CMD diskeyval ctl count health 2>/dev/null || diskeyval count health --data /data
# Without arguments it runs a node. `exec` lets signals reach the command. If a file names a volume
# other than /data, a new node refuses to start.
ENTRYPOINT ["sh", "-c", "\
    if [ $# -gt 0 ]; then exec diskeyval \"$@\"; fi; \
    if [ -e /etc/diskeyval.json ]; then \
        exec diskeyval node --config /etc/diskeyval.json --data /data; \
    fi; \
    exec diskeyval node --data \"${DISKEYVAL_DATA:-/data}\"", "diskeyval"]
