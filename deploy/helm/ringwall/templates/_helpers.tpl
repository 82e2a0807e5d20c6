{{/*
`helm upgrade --reuse-values` ignores this chart's values.yaml. The templates therefore repeat the
default of every value that an earlier chart lacks.
*/}}

{{/* The services of a control plane, separated by spaces. */}}
{{- define "ringwall.services" -}}
registrar renderer version-keeper agent-gateway flow-keeper
{{- end }}

{{- define "ringwall.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{/* Pod fields: the security context of an unprivileged user, placement and pull secrets. */}}
{{- define "ringwall.controlPlanePod" -}}
securityContext:
  runAsNonRoot: true
  runAsUser: {{ .user }}
  runAsGroup: {{ .user }}
  fsGroup: {{ .user }}
  seccompProfile: { type: RuntimeDefault }
nodeSelector: {{- merge (dict "kubernetes.io/os" "linux") (.root.Values.controlPlane.nodeSelector | default dict) | toYaml | nindent 2 }}
{{- $tolerations := .root.Values.controlPlane.tolerations }}
{{- with include "ringwall.startupTaint" .root }}
{{- $tolerations = append $tolerations (dict "key" . "operator" "Exists") }}
{{- end }}
{{- with $tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- include "ringwall.pullSecrets" .root }}
{{- end }}

{{/* An entry of `affinity` that leaves out the nodes without a Linux kernel of their own. */}}
{{- define "ringwall.nodeAffinity" -}}
nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms:
      - matchExpressions:
          - { key: kubernetes.io/os, operator: NotIn, values: [windows] }
          - { key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate] }
          - { key: type, operator: NotIn, values: [virtual-kubelet] }
{{- end }}

{{/* Pod fields of the agent, and of the pod that removes its rules. */}}
{{- define "ringwall.agentPod" -}}
{{ include "ringwall.nodePod" . }}
{{- with include "ringwall.priorityClass" . }}
priorityClassName: {{ . }}
{{- end }}
affinity: {{- include "ringwall.nodeAffinity" . | nindent 2 }}
{{- end }}

{{/* Pod fields of whatever runs on the agents' nodes. */}}
{{- define "ringwall.nodePod" -}}
hostNetwork: true
tolerations:
  - { operator: Exists }
{{- with .Values.agent.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  seccompProfile: { type: RuntimeDefault }
  {{- with .Values.agent.seLinuxOptions }}
  seLinuxOptions: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- include "ringwall.pullSecrets" . }}
{{- end }}

{{- define "ringwall.pullSecrets" }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - { name: {{ quote . }} }
  {{- end }}
{{- end }}
{{- end }}

{{/* A container's `env` entries, from a map. */}}
{{- define "ringwall.env" -}}
{{- range $name, $value := . }}
- { name: {{ $name }}, value: {{ quote $value }} }
{{- end }}
{{- end }}

{{/*
The kubelet sets NATS_PORT to the address of the Service `nats`, such as tcp://10.96.0.7:4222.
Unlike a name, that address works while the cluster's DNS is down or not yet allowed.
*/}}
{{- define "ringwall.natsUrl" -}}
$(NATS_PORT)
{{- end }}

{{- define "ringwall.claim" -}}
- metadata:
    name: {{ .name }}
  spec:
    accessModes: ["ReadWriteOnce"]
    {{- with .root.Values.storageClass }}
    storageClassName: {{ quote . }}
    {{- end }}
    resources:
      requests: { storage: {{ .size }} }
{{- end }}

{{/* 80% of a Kubernetes quantity, in MiB. 0 if it cannot be parsed. */}}
{{- define "ringwall.usableMiB" -}}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $quantity := toString . }}
{{- $number := regexFind "^[0-9.]+([eE][+]?[0-9]+)?" $quantity }}
{{- divf (mulf $number (get $units (trimPrefix $number $quantity)) 0.8) 1048576 | int64 }}
{{- end }}

{{/* The store's share of a volume. The rest is for Raft logs and compaction. NATS's units are binary. */}}
{{- define "ringwall.storeLimit" -}}
{{- $megabytes := include "ringwall.usableMiB" . | int64 }}
{{- if lt $megabytes 1 }}
{{- fail (printf "nats.storage is %q; write a size such as 10Gi" .) }}
{{- end }}
{{- if mod $megabytes 1024 }}{{ $megabytes }}MB{{ else }}{{ div $megabytes 1024 }}GB{{ end }}
{{- end }}

{{- define "ringwall.priorityClass" -}}
{{ dig "priorityClassName" "system-node-critical" .Values.agent }}
{{- end }}

{{- define "ringwall.priorityQuota" }}
{{- $class := include "ringwall.priorityClass" .root }}
{{- if hasPrefix "system-" $class }}
---
# GKE admits this priority class only in a namespace that has a quota for it.
apiVersion: v1
kind: ResourceQuota
metadata: {{- toYaml .metadata | nindent 2 }}
spec:
  hard: { pods: 1M }
  scopeSelector:
    matchExpressions:
      - { scopeName: PriorityClass, operator: In, values: [{{ $class }}] }
{{- end }}
{{- end }}

{{/* "true" if `helm uninstall` removes the nodes' rules, else empty. */}}
{{- define "ringwall.removesRules" -}}
{{- $value := (.Values.uninstall).removeRules }}
{{- if ternary $value (.Values.setup).enabled (kindIs "bool" $value) }}true{{ end }}
{{- end }}

{{/* Fields of a container that runs a short command in Ringwall's image. */}}
{{- define "ringwall.jobContainer" -}}
{{ include "ringwall.image" . }}
resources:
  requests: { cpu: 20m, memory: 128Mi }
  limits: { memory: 512Mi }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: ["ALL"] }
{{- end }}
