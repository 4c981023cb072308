# Debian's ZooKeeper, for the stacks that have one. It takes two variables of Confluent's image.
FROM debian:12-slim
RUN mkdir -p /usr/share/man/man1 \
 && apt-get update -qq \
 && apt-get install -y -qq --no-install-recommends zookeeper \
 && rm -rf /var/lib/apt/lists/*
ENV ZOOKEEPER_CLIENT_PORT=2181
CMD exec java -Xmx128m -XX:TieredStopAtLevel=1 -Dzookeeper.admin.enableServer=false $KAFKA_OPTS \
    -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.ZooKeeperServerMain \
    "$ZOOKEEPER_CLIENT_PORT" /var/lib/zookeeper
