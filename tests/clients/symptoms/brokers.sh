#!/bin/bash
# Starts the brokers against which the clients make their mistakes, in a private network namespace.
set -euo pipefail

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
  -keyout node.key -out node.crt
cat node.key node.crt >node.pem
cat >server.properties <<END
listeners=PLAINTEXT://:9100,LOOP://:9101,NAME://:9102,SASL_PLAINTEXT://:9103,SSL://:9104
advertised.listeners=PLAINTEXT://localhost:9100,LOOP://localhost:9092,NAME://ottla:29092,\
SASL_PLAINTEXT://localhost:9103,SSL://localhost:9104
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOOP:PLAINTEXT,NAME:PLAINTEXT,\
SASL_PLAINTEXT:SASL_PLAINTEXT,SSL:SSL
ssl.keystore.location=node.pem
sasl.enabled.mechanisms=SCRAM-SHA-512
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
auto.create.topics.enable=false
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=1000
END
ottla server server.properties >server.log 2>&1 &
ottla dev --brokers 3 --port 9110 --http-port 9410 --keep-running --topic orders \
  -o min.insync.replicas=3 >dev.log 2>&1 &
ottla dev --port 9120 --http-port 9420 --keep-running --topic orders \
  -o ottla.memory.bytes=33554432 >small.log 2>&1 &
until grep -qs Ready small.log; do sleep 0.2; done
until grep -qs Ready dev.log && ottla cluster status -b localhost:9100; do sleep 0.2; done

curl -fsS -X POST localhost:9410/api/v1/nodes/3/stop
export OTTLA_BOOTSTRAP_SERVER=localhost:9100
ottla topic create orders
ottla topic create customers -c cleanup.policy=compact
ottla produce orders tea
echo right | ottla user create shop
