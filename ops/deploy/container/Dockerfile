# docker build --file ops/deploy/container/Dockerfile --build-arg SOURCE_COMMIT=$(git rev-parse HEAD) --tag ringtail .
FROM rust:1.95-bookworm AS build
WORKDIR /source
COPY . .
ARG SOURCE_COMMIT
RUN cargo build --locked --profile dist --package ringtail

FROM debian:bookworm-slim
# The CA certificates are needed for S3 archives, and curl and openssl for the health check and the start script.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates curl openssl \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --home-dir /var/lib/ringtail --shell /usr/sbin/nologin ringtail \
    && install --directory --owner ringtail --group ringtail --mode 700 /var/lib/ringtail /run/ringtail
COPY --from=build /source/target/dist/ringtail /usr/bin/ringtail
COPY ops/deploy/container/start /usr/lib/ringtail/start
COPY LICENSE node/server/licences/third-party.txt /usr/share/doc/ringtail/

USER ringtail
# The data directory is `ringtail-data` below this one, which is the default of `serve` and all other commands.
WORKDIR /var/lib/ringtail
VOLUME /var/lib/ringtail
ENV RINGTAIL_HTTP_ADDRESS=0.0.0.0:8080 \
    RINGTAIL_GRPC_ADDRESS=0.0.0.0:7001 \
    RINGTAIL_POSTGRES_ADDRESS=0.0.0.0:5432
EXPOSE 8080 7001 5432 7000
HEALTHCHECK --interval=5s --timeout=3s --start-period=10m \
    CMD ["curl", "--fail", "--silent", "--output", "/dev/null", "http://127.0.0.1:8080/health/ready"]
ENTRYPOINT ["/usr/lib/ringtail/start"]
