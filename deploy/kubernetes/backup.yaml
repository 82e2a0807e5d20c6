# Generated from deploy/helm/ringwall by `npm run generate manifests`. Do not edit.
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: backup
  namespace: "ringwall"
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
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - key: ringwall.io/agent-not-ready
          operator: Exists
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
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          resources:
            requests: { cpu: 20m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          args: [ringwall, backup, /var/backups/ringwall, --daily]
          env:
            - { name: RINGWALL_CONTEXT, value: "/etc/ringwall/keys" }
            - { name: RINGWALL_NATS_URL, value: "$(NATS_PORT)" }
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
    - metadata:
        name: archives
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests: { storage: 5Gi }
