# The registrar is the only service that uses the Kubernetes API. It reads pods, nodes and network
# policies, has the agents' tokens reviewed, reports Events and removes the start-up taint.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: registrar
  namespace: {{ quote $.Release.Namespace }}
automountServiceAccountToken: false
---
{{- if eq .Values.profile "ha" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ringwall
  namespace: {{ quote $.Release.Namespace }}
automountServiceAccountToken: false
---
{{- end }}
# A pod with this account can join as the node that it runs on. Give it to no other pod.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: agent
  namespace: {{ quote $.Release.Namespace }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ringwall-registrar
rules:
  - apiGroups: [""]
    resources: ["namespaces", "nodes", "pods", "services"]
    verbs: ["get", "list", "watch"]
  - apiGroups: ["discovery.k8s.io"]
    resources: ["endpointslices"]
    verbs: ["list", "watch"]
  - apiGroups: ["networking.k8s.io"]
    resources: ["networkpolicies"]
    verbs: ["list", "watch"]
  - apiGroups: ["policy.networking.k8s.io"]
    resources: ["clusternetworkpolicies", "adminnetworkpolicies", "baselineadminnetworkpolicies"]
    verbs: ["list", "watch"]
  - apiGroups: ["authentication.k8s.io"]
    resources: ["tokenreviews"]
    verbs: ["create"]
  - apiGroups: [""]
    resources: ["events"]
    verbs: ["create", "patch"]
  {{- if .Values.gatewayRoutes }}
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["tcproutes", "udproutes", "referencegrants"]
    verbs: ["list", "watch"]
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["tcproutes/status", "udproutes/status"]
    verbs: ["update"]
  {{- end }}
  {{- if .Values.startupTaint }}
  - apiGroups: [""]
    resources: ["nodes"]
    verbs: ["patch"]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: ringwall-registrar
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: ringwall-registrar
subjects:
  - { kind: ServiceAccount, name: registrar, namespace: {{ .Release.Namespace }} }
