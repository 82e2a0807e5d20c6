apiVersion: v2
name: ringwall
description: Label-based network segmentation for pods, nodes and hosts outside the cluster
type: application
version: 0.9.0
appVersion: "0.9.0"
# Agents join with service account tokens that name their node.
kubeVersion: ">=1.30.0-0"
keywords: [network-policy, segmentation, nftables]
annotations:
  licenses: Apache-2.0
