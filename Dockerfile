# The Ottla image. It takes the place of apache/kafka, confluentinc/cp-kafka, bitnami/kafka and
# wurstmeister/kafka; docs/reference/image.md has its rules.
#
#   docker build -t ottla .
#   docker run -p 127.0.0.1:9092:9092 -p '[::1]:9092:9092' -p 127.0.0.1:9404:9404 \
#       -v ottla:/data ottla
#
# Port 9404 has the web console; --build-arg OTTLA_CONSOLE=false leaves it out.
FROM debian:12-slim AS build
ARG OTTLA_CONSOLE=true
WORKDIR /src
# The packages are a layer of their own, which a change of the sources leaves alone.
COPY scripts/parts/common.sh scripts/parts/requirements.sh scripts/parts/
RUN OTTLA_BUILD=/build bash -ec '. scripts/parts/common.sh; install_build_packages'
COPY . .
RUN OTTLA_BUILD=/build scripts/run --build-only && packaging/notices /build >/build/NOTICES.txt

# scripts/release replaces both stages. Its program needs only the first list.
FROM debian:12-slim AS system
ARG PACKAGES="busybox ca-certificates curl libcurl4 libexpat1 libgssapi-krb5-2 libssl3 \
    netcat-openbsd procps"
ARG LINKED="libevent-core-2.1-7 libevent-extra-2.1-7 libevent-pthreads-2.1-7 libisal2 \
    libjansson4 liblz4-1 libpcre2-8-0 libsnappy1v5 libutf8proc2 libyaml-0-2 libzstd1 zlib1g"
RUN apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends $PACKAGES $LINKED \
 && rm -rf /var/lib/apt/lists/* /var/cache/debconf/* /var/lib/dpkg/*-old /var/log/dpkg.log

FROM system
LABEL org.opencontainers.image.title="Ottla" \
      org.opencontainers.image.description="A message broker that speaks Kafka's wire protocol" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY LICENSE /usr/share/doc/ottla/
COPY --from=build /build/NOTICES.txt /usr/share/doc/ottla/
COPY --from=build /build/ottla /usr/bin/ottla
COPY packaging/image /usr/share/ottla/image
ARG SOURCE_DATE_EPOCH
RUN /usr/share/ottla/image/install
# The replay cache of Kerberos must be writable with a read-only root too.
ENV OTTLA_IMAGE_ROOT=/ OTTLA_BOOTSTRAP_SERVER=localhost:9092 KRB5RCACHEDIR=/dev/shm
VOLUME /data
EXPOSE 9092 9404
# The first check comes after one interval, and --start-interval needs Docker 25.
HEALTHCHECK --interval=1s --timeout=5s --retries=10 --start-period=120s \
    CMD ["ottla", "container-health"]
ENTRYPOINT ["ottla-entrypoint"]
