# The model service. In a clone, after the image `diskeyval`:
#   docker build --file docs/deploy/shop.Dockerfile --tag shop .
ARG RUST_IMAGE=rust:1.100-bookworm
ARG BASE_IMAGE=debian:bookworm-slim
ARG COMMAND_IMAGE=diskeyval

FROM $COMMAND_IMAGE AS command

FROM $RUST_IMAGE AS build
ARG PROFILE=release
WORKDIR /source
COPY . .
RUN cargo install --locked --path diskeyval-smol --example axum_service \
    --profile $PROFILE --root /installed

FROM $BASE_IMAGE
COPY --from=build /installed/bin/axum_service /usr/bin/
# For `init`, `status`, `backup` and `recover`.
COPY --from=command /usr/bin/diskeyval /usr/bin/
USER 65532:65532
# Customers, and the other replicas.
EXPOSE 3000 8050
# Without a shell in between, which would not pass SIGTERM on.
ENTRYPOINT ["axum_service"]
