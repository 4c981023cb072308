apiVersion: v2
name: ottla
description: A message broker that speaks Kafka's protocol
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
keywords: [kafka, mqtt, schema-registry]
