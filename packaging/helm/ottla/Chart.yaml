apiVersion: v2
name: ottla
description: A message broker that speaks Kafka's protocol
type: application
version: 0.8.0-dev
appVersion: 0.8.0-dev
kubeVersion: ">=1.27.0-0"
keywords: [kafka, mqtt, schema-registry]
