apiVersion: v2
name: strata
description: A cluster of Strata, the etcd-compatible key-value store
type: application
version: 1.4.0
appVersion: 1.4.0
kubeVersion: ">=1.27.0-0"
keywords: [etcd, key-value, raft]
