{{- /*
The cleanup is a post-delete hook, because only the missing DaemonSet shows the intent. `helm template | kubectl apply` runs every hook at
once, so a pre-delete hook could not tell that from an uninstall. A `preStop` hook in the agent would need API rights on every node.
*/ -}}
{{- /* The pod that the Job runs on each node. The kubelet fills in the Job's own pod as its owner. */}}
{{- define "ringwall.cleanupPod" -}}
{{- $hasGate := include "ringwall.hasBootGate" . -}}
metadata:
  generateName: cleanup-
  labels: { app.kubernetes.io/name: cleanup }
  annotations: { ringwall.io/tolerate-missing-nri: "true" }
  ownerReferences:
    - { apiVersion: v1, kind: Pod, name: $(POD_NAME), uid: $(POD_UID) }
spec:
  serviceAccountName: uninstall
  automountServiceAccountToken: false
  restartPolicy: OnFailure
  {{- include "ringwall.agentPod" . | nindent 2 }}
  containers:
    - name: cleanup
      {{- include "ringwall.image" . | nindent 6 }}
      # A node that kept its keys and policies would bring them into the next installation.
      command:
        - sh
        - -ec
        - |
          node /opt/ringwall/entrypoint.mjs ringwall agent down
          # A boot gate that reads "off" holds no pod, and removes itself and this file when it is called.
          record=/var/lib/ringwall/boot-gate
          [ ! -e $record ] || echo off >$record
          find /var/lib/ringwall /run/ringwall -mindepth 1 ! -path $record -delete
          {{- if $hasGate }}
          gate={{ include "ringwall.cniBinDirectory" . }}/ringwall-gate
          [ ! -e /node$gate ] || chroot /node /bin/sh $gate remove
          {{- end }}
      terminationMessagePolicy: FallbackToLogsOnError
      resources: {{- toYaml .Values.agent.resources | nindent 8 }}
      securityContext:
        runAsUser: 0
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: ["ALL"], add: ["NET_ADMIN"{{ if $hasGate }}, "DAC_OVERRIDE", "SYS_CHROOT"{{ end }}] }
      volumeMounts:
        - { name: state, mountPath: /var/lib/ringwall }
        - { name: run, mountPath: /run/ringwall }
        {{- if $hasGate }}
        - { name: node, mountPath: /node }
        {{- end }}
  volumes:
    - name: state
      hostPath: { path: /var/lib/ringwall, type: DirectoryOrCreate }
    - name: run
      hostPath: { path: /run/ringwall, type: DirectoryOrCreate }
    {{- if $hasGate }}
    # A mount of the CNI directories themselves would keep this pod off a node that cannot have them.
    - name: node
      hostPath: { path: / }
    {{- end }}
{{- end }}

{{- define "ringwall.uninstallPod" -}}
metadata:
  labels: { app.kubernetes.io/name: uninstall }
  annotations: { ringwall.io/tolerate-missing-nri: "true" }
spec:
  serviceAccountName: uninstall
  restartPolicy: Never
  # Without agents, a new pod in the pod network is closed.
  hostNetwork: true
  {{- include "ringwall.controlPlanePod" (dict "root" . "user" 10001) | nindent 2 }}
  containers:
    - name: uninstall
      {{- include "ringwall.jobContainer" . | nindent 6 }}
      args:
        - ringwall
        - kubernetes
        - clean-nodes
        - --namespace={{ .Release.Namespace }}
        - --timeout={{ (.Values.uninstall).timeoutSeconds | default 120 | int }}
        - --pod
        - {{ include "ringwall.cleanupPod" . | fromYaml | toJson | quote }}
      env:
        - name: POD_NAME
          valueFrom: { fieldRef: { fieldPath: metadata.name } }
        - name: POD_UID
          valueFrom: { fieldRef: { fieldPath: metadata.uid } }
{{- end }}

{{- if include "ringwall.removesRules" . }}
{{- $namespace := quote .Release.Namespace }}
{{- $hook := dict "helm.sh/hook" "post-delete" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $metadata := dict "name" "uninstall" "namespace" .Release.Namespace "annotations" $hook }}
{{- $clusterMetadata := dict "name" "ringwall-uninstall" "annotations" $hook }}
{{- $pod := include "ringwall.uninstallPod" . }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
rules:
  - apiGroups: ["apps"]
    resources: ["daemonsets"]
    verbs: ["get"]
    resourceNames: ["agent"]
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list", "create", "deletecollection"]
  - apiGroups: [""]
    resources: ["secrets"]
    verbs: ["get", "delete"]
    resourceNames: ["ringwall-join"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: uninstall }
subjects:
  - { kind: ServiceAccount, name: uninstall, namespace: {{ $namespace }} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {{- toYaml $clusterMetadata | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: ["nodes"]
    verbs: ["list"]
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["httproutes", "grpcroutes", "tcproutes", "udproutes"]
    verbs: ["list"]
  - apiGroups: ["gateway.networking.k8s.io"]
    resources: ["httproutes/status", "grpcroutes/status", "tcproutes/status", "udproutes/status"]
    verbs: ["update"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {{- toYaml $clusterMetadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ringwall-uninstall }
subjects:
  - { kind: ServiceAccount, name: uninstall, namespace: {{ $namespace }} }
{{- include "ringwall.priorityQuota" (dict "root" . "metadata" $metadata) }}
---
# `helm template | kubectl apply` runs this Job at once. It does nothing while the agents' DaemonSet exists.
apiVersion: batch/v1
kind: Job
metadata:
  name: uninstall-{{ sha256sum $pod | trunc 8 }}
  namespace: {{ $namespace }}
  labels: { app.kubernetes.io/name: uninstall }
  annotations:
    {{- toYaml $hook | nindent 4 }}
    helm.sh/hook-weight: "1"
    helm.sh/hook-output-log-policy: hook-succeeded,hook-failed
spec:
  backoffLimit: 0
  # Ends a Job whose pod is never admitted.
  activeDeadlineSeconds: {{ (.Values.uninstall).timeoutSeconds | default 120 | add 150 }}
  template: {{- $pod | nindent 4 }}
{{- end }}
