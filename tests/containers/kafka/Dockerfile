# Apache Kafka in the manner of apache/kafka: user 1000, and settings from KAFKA_* variables.
FROM localhost/zookeeper:test
COPY --from=jars lib /opt/kafka/libs
RUN install -d -o 1000 -g 1000 /var/lib/kafka/data
USER 1000:1000
ENV CLASSPATH=/opt/kafka/libs/* JDK_JAVA_OPTIONS="-Xmx512m -XX:TieredStopAtLevel=1"
CMD env | sed -nE '/^KAFKA_/{s/^KAFKA_([^=]*)/\L\1/;:a;s/^([^=]*)_/\1./;ta;p}' >/tmp/properties \
 && java kafka.tools.StorageTool format -g -c /tmp/properties -t kafka-before-ottla-00A \
 && exec java kafka.Kafka /tmp/properties
