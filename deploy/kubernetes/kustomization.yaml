# kubectl apply -k deploy/kubernetes, after you have created the Secrets: see README.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringwall
labels:
  - pairs: { app.kubernetes.io/part-of: ringwall }
resources:
  - namespace.yaml
  - nats.yaml
  - rbac.yaml
  - services.yaml
  - backup.yaml
  - disruption.yaml
  - agent.yaml
  - boot-gate.yaml
images:
  - { name: ringwall, newName: ringwall, newTag: "0.9.0" }
  - { name: nats, newName: nats, newTag: "2.15.1" }
