# In a clone: docker build --file docs/Dockerfile --tag diskeyval .
FROM rust:1.95-bookworm AS build
RUN apt-get update && apt-get install --yes --no-install-recommends musl-tools
WORKDIR /source
COPY . .
RUN rustup target add "$(uname -m)-unknown-linux-musl"
RUN TARGET_CC=musl-gcc cargo install --locked --path diskeyval-mio --features cli \
    --target "$(uname -m)-unknown-linux-musl" --root /installed

# Its `find` removes old backups.
FROM busybox:1.37
COPY --from=build /installed/bin/diskeyval /bin/
RUN mkdir /data /certs && chown 65532:65532 /data /certs
USER 65532:65532
VOLUME /data
# Members and remote clients, Redis clients, the monitor.
EXPOSE 8050 6379 9100
# A linearizable read.
HEALTHCHECK --interval=10s --timeout=5s --start-period=1m CMD ["diskeyval", "ctl", "--data", "/data", "count", "health"]
ENTRYPOINT ["diskeyval"]
CMD ["node", "--config", "/etc/diskeyval.json", "--data", "/data"]
