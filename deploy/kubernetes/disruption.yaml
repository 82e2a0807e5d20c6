# Generated from deploy/helm/ringwall by `npm run generate manifests`. Do not edit.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nats
  namespace: "ringwall"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: nats }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: registrar
  namespace: "ringwall"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: registrar }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: renderer
  namespace: "ringwall"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: renderer }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: version-keeper
  namespace: "ringwall"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: version-keeper }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: agent-gateway
  namespace: "ringwall"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: agent-gateway }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: flow-keeper
  namespace: "ringwall"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: flow-keeper }
