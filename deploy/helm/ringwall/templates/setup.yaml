{{- /*
The setup is an ordinary Job, and the other pods wait for its Secrets. A pre-install hook could not create the join token, which needs the
control plane. With `--wait`, a post-install hook would never start, because the agents need that token.
*/ -}}
{{- define "ringwall.setupPod" -}}
metadata:
  labels: { app.kubernetes.io/name: setup }
spec:
  serviceAccountName: setup
  restartPolicy: OnFailure
  {{- include "ringwall.controlPlanePod" (dict "root" . "user" 10001) | nindent 2 }}
  containers:
    - name: setup
      {{- include "ringwall.jobContainer" . | nindent 6 }}
      args:
        - ringwall
        - kubernetes
        - setup
        - --namespace={{ .Release.Namespace }}
        - --mode={{ .Values.setup.initialMode | default "simulation" }}
      {{- $env := pick .Values.controlPlane.env "RINGWALL_NATS_URL" "RINGWALL_PREFIX" }}
      env: {{- include "ringwall.env" (merge $env (dict "RINGWALL_NATS_URL" (include "ringwall.natsUrl" .))) | trim | nindent 8 }}
      volumeMounts:
        - { name: keys, mountPath: /tmp }
  volumes:
    - name: keys
      emptyDir: { medium: Memory }
{{- end }}

{{- if (.Values.setup).enabled }}
{{- $namespace := quote .Release.Namespace }}
{{- $pod := include "ringwall.setupPod" . }}
apiVersion: v1
kind: ServiceAccount
metadata: { name: setup, namespace: {{ $namespace }} }
---
# The setup cannot change or delete a Secret.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: setup, namespace: {{ $namespace }} }
rules:
  - apiGroups: [""]
    resources: ["secrets"]
    verbs: ["create"]
  - apiGroups: [""]
    resources: ["secrets"]
    verbs: ["get"]
    resourceNames:
      - ringwall-join
      {{- range splitList " " (print "root nats admin backup " (include "ringwall.services" .)) }}
      - ringwall-keys-{{ . }}
      {{- end }}
  # Restarts the agents, which would see a new Secret only after about a minute.
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["deletecollection"]
  # For the Pod Security label that admits the agents.
  - apiGroups: [""]
    resources: ["namespaces"]
    verbs: ["get", "patch"]
    resourceNames: [{{ $namespace }}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: setup, namespace: {{ $namespace }} }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: setup }
subjects:
  - { kind: ServiceAccount, name: setup, namespace: {{ $namespace }} }
---
# Not a hook: the other pods wait for this Job's Secrets, and the Job waits for those pods.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job's pod is immutable, so a changed one needs a new name.
  name: setup-{{ print .Release.Revision $pod | sha256sum | trunc 8 }}
  namespace: {{ $namespace }}
  labels: { app.kubernetes.io/name: setup }
spec:
  backoffLimit: 100
  template: {{- $pod | nindent 4 }}
{{- end }}
