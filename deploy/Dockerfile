# From the repository's root: docker build -f deploy/Dockerfile -t seatgrid:0.6.0 .
FROM rust:1.100-bookworm AS build
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target \
    cargo build --locked --profile dist -p seatgrid-cli --features kafka \
    && install -s target/dist/seatgrid /usr/local/bin/

FROM debian:bookworm-slim
# The edge needs root certificates for payments and e-mail, and fonts for the names on tickets.
# curl is for health checks.
RUN apt-get update \
    && apt-get install -y --no-install-recommends \
       ca-certificates curl fonts-noto-cjk fonts-noto-core \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --user-group --create-home --home-dir /var/lib/seatgrid seatgrid
COPY --from=build /usr/local/bin/seatgrid /usr/local/bin/
COPY LICENSE-APACHE LICENSE-MIT /usr/share/doc/seatgrid/
USER 10001:10001
WORKDIR /var/lib/seatgrid
# Clients, peers, admin and the edge.
EXPOSE 7001 7101 7201 8080
ENTRYPOINT ["seatgrid"]
CMD ["--help"]
