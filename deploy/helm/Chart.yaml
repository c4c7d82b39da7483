apiVersion: v2
name: tidemark
description: A Kafka-compatible log cluster with job queues
type: application
version: 0.2.0
appVersion: 0.2.0
# For StatefulSets whose ordinals start at 1, and the label with the ordinal.
kubeVersion: '>=1.28.0-0'
