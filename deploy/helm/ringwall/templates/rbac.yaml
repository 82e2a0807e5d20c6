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
  # A registrar that follows no routes needs these two as well, to withdraw the status of an earlier one.
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["httproutes", "grpcroutes", "tcproutes", "udproutes"]
    verbs: ["list"]
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["httproutes/status", "grpcroutes/status", "tcproutes/status", "udproutes/status"]
    verbs: ["update"]
  {{- if or .Values.gatewayRoutes .Values.httpRoutesByConnection }}
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["httproutes", "grpcroutes", "tcproutes", "udproutes", "referencegrants"]
    verbs: ["list", "watch"]
  {{- end }}
  {{- if .Values.httpRoutesByConnection }}
  # The schema tells whether the API server keeps the port of a route's parent.
  - apiGroups: ["apiextensions.k8s.io"]
    resources: ["customresourcedefinitions"]
    resourceNames: ["httproutes.gateway.networking.k8s.io"]
    verbs: ["list", "watch"]
  {{- end }}
  {{- if include "ringwall.startupTaint" . }}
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
