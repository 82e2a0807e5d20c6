{{- if eq .Values.profile "ha" }}
{{- range prepend (splitList " " (include "ringwall.services" .)) "nats" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ . }}
  namespace: {{ quote $.Release.Namespace }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ . }} }
{{- end }}
{{- end }}
