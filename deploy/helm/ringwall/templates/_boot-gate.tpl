{{/* "true" if the nodes get the boot gate, else empty. */}}
{{- define "ringwall.hasBootGate" -}}
{{- if and (dig "bootGate" true .Values.agent) (ne .Values.agent.pods "off") }}true{{ end }}
{{- end }}

{{/* GKE's nodes cannot create /opt/cni/bin. */}}
{{- define "ringwall.cniBinDirectory" -}}
{{- $isGke := contains "-gke" .Capabilities.KubeVersion.Version }}
{{- (.Values.agent.cni).binDirectory | default (ternary "/home/kubernetes/bin" "/opt/cni/bin" $isGke) | clean }}
{{- end }}

{{- define "ringwall.exemptNamespaces" -}}
{{ prepend .Values.agent.exemptNamespaces .Release.Namespace | uniq | join "," }}
{{- end }}

{{/* The key of the start-up taint, or empty. Only a registrar that follows the cluster can remove it. */}}
{{- define "ringwall.startupTaint" -}}
{{- if eq (get .Values.controlPlane.env "RINGWALL_KUBERNETES" | default "on" | toString) "on" }}
{{- hasKey .Values "startupTaint" | ternary .Values.startupTaint "ringwall.io/agent-not-ready" }}
{{- end }}
{{- end }}
