# Generated from deploy/helm/ringwall by `pnpm generate manifests`. Do not edit.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nats
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: nats }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: registrar
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: registrar }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: renderer
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: renderer }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: version-keeper
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: version-keeper }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: agent-gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: agent-gateway }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flow-keeper
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: flow-keeper }
