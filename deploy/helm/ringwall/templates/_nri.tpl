{{/*
Fails if agent.pods is auto and a node's runtime is too old to report pod addresses, before any agent is
replaced by one that cannot work there. `helm template` sees no nodes.
*/}}
{{- define "ringwall.requireNri" }}
{{- $agent := .Values.agent }}
{{- if eq (get $agent.env "RINGWALL_PODS" | default $agent.pods) "auto" }}
{{- $leftOut := (index (include "ringwall.nodeAffinity" . | fromYaml).nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms 0).matchExpressions }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- $getsAgent := true }}
{{- range $leftOut }}{{ if has (get $labels .key) .values }}{{ $getsAgent = false }}{{ end }}{{ end }}
{{- range $key, $value := $agent.nodeSelector }}{{ if ne (get $labels $key) (toString $value) }}{{ $getsAgent = false }}{{ end }}{{ end }}
{{- $runtime := dig "status" "nodeInfo" "containerRuntimeVersion" "" . }}
{{- if and $getsAgent (regexMatch `^(docker://|containerd://v?(1|2\.0)\.|cri-o://v?1\.([12]?\d|3[01])\.)` $runtime) }}
{{- fail (printf "The node %s runs %s, which reports no pod addresses over NRI. Upgrade it to containerd 2.1 or CRI-O 1.32, or set agent.pods=registry and agent.bootGate=false, with which new pods start open: see docs/reference/kubernetes.md#without-nri." .metadata.name $runtime) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
