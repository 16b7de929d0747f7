apiVersion: v2
name: moldau
description: A Kafka-compatible cluster with Schema Registry, Connect, SQL, a REST Proxy and a web console
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.30.0-0"
keywords: [kafka, streaming]
