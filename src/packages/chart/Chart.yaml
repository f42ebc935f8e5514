apiVersion: v2
name: vipd
description: Addresses for Services of type LoadBalancer, with fast failover
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.26.0-0"
