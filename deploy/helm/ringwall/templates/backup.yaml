{{- /*
Not a CronJob. Its claim would stay unbound until the first run, which blocks `helm install --wait`,
and between runs no pod would be there to copy an archive from.
*/ -}}
{{- $backup := .Values.backup | default dict }}
{{- if dig "enabled" true $backup }}
{{- $env := pick .Values.controlPlane.env "RINGWALL_NATS_URL" "RINGWALL_PREFIX" }}
{{- $env = merge $env (dict "RINGWALL_NATS_URL" (include "ringwall.natsUrl" .) "RINGWALL_CONTEXT" "/etc/ringwall/keys") }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: backup
  namespace: {{ quote .Release.Namespace }}
spec:
  replicas: 1
  serviceName: backup
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: backup }
  template:
    metadata:
      labels: { app.kubernetes.io/name: backup }
    spec:
      automountServiceAccountToken: false
      {{- include "ringwall.controlPlanePod" (dict "root" . "user" 10001) | nindent 6 }}
      # With local volumes, a lost node should not take both the store and its backups.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: nats }
      containers:
        - name: backup
          {{- include "ringwall.jobContainer" . | nindent 10 }}
          args: [ringwall, backup, /var/backups/ringwall, --daily]
          env: {{- include "ringwall.env" $env | trim | nindent 12 }}
          # Ready without an archive, because a new or lost store has nothing to back up.
          readinessProbe:
            exec: { command: [test, -w, /var/backups/ringwall] }
            periodSeconds: 10
            timeoutSeconds: 5
          volumeMounts:
            - { name: keys, mountPath: /etc/ringwall/keys, readOnly: true }
            - { name: archives, mountPath: /var/backups/ringwall }
      volumes:
        # Optional, so that a missing Secret stops only the backups, and not `helm upgrade --wait`.
        - name: keys
          secret: { secretName: ringwall-keys-backup, optional: true }
  volumeClaimTemplates:
    {{- include "ringwall.claim" (dict "root" . "name" "archives" "size" (dig "storage" "5Gi" $backup)) | nindent 4 }}
{{- end }}
