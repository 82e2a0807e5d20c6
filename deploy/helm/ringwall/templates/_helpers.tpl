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
{{- with .root.Values.controlPlane.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- $tolerations := .root.Values.controlPlane.tolerations }}
{{- with .root.Values.startupTaint }}
{{- $tolerations = append $tolerations (dict "key" . "operator" "Exists") }}
{{- end }}
{{- with $tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .root.Values.image.pullSecrets }}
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
