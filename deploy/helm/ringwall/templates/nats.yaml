{{- $isHa := eq .Values.profile "ha" }}
{{- $replicas := ternary 0 (ternary 3 1 $isHa) (eq (.Values.stop | default "none") "all") }}
{{- $config := .Files.Get (printf "files/nats-%s.conf" .Values.profile) }}
{{- $config = regexReplaceAll "max_file_store: .*" $config (print "max_file_store: " (include "ringwall.storeLimit" .Values.nats.storage)) }}
{{- $config = regexReplaceAll "store_dir: .*" $config (printf "store_dir: %q" (include "ringwall.storeDir" .)) }}
{{- $variable := print "NATS_PROFILE_" (upper .Values.profile) }}
{{- $config = printf "%s\n# A restarted container reads this file again. In a pod of the other profile, it then fails here.\nserver_tags: [$%s]\n" $config $variable -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: nats-config
  namespace: {{ quote $.Release.Namespace }}
  {{- if or .Values.nats.store (include "ringwall.lastStore" .) }}
  annotations: {{- include "ringwall.storeAnnotations" . | nindent 4 }}
    # Tells a reinstall which store is the current one.
    helm.sh/resource-policy: keep
  {{- end }}
data:
  nats.conf: | {{- trim $config | nindent 4 }}
  check-store.sh: | {{- .Files.Get "files/check-store.sh" | trim | replace "\n\n" "\n" | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: nats
  namespace: {{ quote $.Release.Namespace }}
  labels: { app.kubernetes.io/part-of: ringwall }
spec:
  type: {{ .Values.nats.serviceType }}
  ipFamilyPolicy: PreferDualStack
  selector: { app.kubernetes.io/name: nats }
  ports:
    - name: client
      port: 4222
      {{- if ne .Values.nats.serviceType "ClusterIP" }}
      nodePort: {{ int .Values.nats.nodePort }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: nats-peers
  namespace: {{ quote $.Release.Namespace }}
  labels: { app.kubernetes.io/part-of: ringwall }
spec:
  clusterIP: None
  # Servers find each other before they are ready: readiness needs a quorum.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: nats }
  ports:
    - { name: client, port: 4222 }
    - { name: route, port: 6222 }
    - { name: monitor, port: 8222 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nats
  namespace: {{ quote $.Release.Namespace }}
  annotations: {{- include "ringwall.storeAnnotations" . | nindent 4 }}
spec:
  serviceName: nats-peers
  replicas: {{ $replicas }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: nats }
  template:
    metadata:
      labels: { app.kubernetes.io/name: nats }
      annotations:
        checksum/config: {{ sha256sum $config }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      {{- include "ringwall.controlPlanePod" (dict "root" . "user" 10002) | nindent 6 }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: nats }
      initContainers:
        - name: check-store
          {{- include "ringwall.jobContainer" . | nindent 10 }}
          command: ["bash", "/etc/nats/check-store.sh", "/etc/nats/nats.conf"]
          env:
            - name: NATS_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /data, readOnly: true }
            - { name: config, mountPath: /etc/nats, readOnly: true }
      containers:
        - name: nats
          image: {{ quote .Values.nats.image }}
          args: ["--config", "/etc/nats/nats.conf"]
          env:
            - name: NATS_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: NATS_ADVERTISE, value: "$(NATS_NAME).nats-peers:6222" }
            - { name: {{ $variable }}, value: {{ .Values.profile }} }
            {{- with include "ringwall.usableMiB" (.Values.nats.resources.limits).memory | int64 }}
            # Keep this at 80% of the memory limit. Go otherwise lets its heap grow to twice the live data.
            - { name: GOMEMLIMIT, value: {{ . }}MiB }
            {{- end }}
          ports:
            - { name: client, containerPort: 4222 }
            - { name: route, containerPort: 6222 }
            - { name: monitor, containerPort: 8222 }
          startupProbe:
            {{- if $isHa }}
            # Passes once every stream has caught up, so a rolling update keeps a quorum. A cold start
            # needs `podManagementPolicy: Parallel` and `publishNotReadyAddresses` to pass it.
            httpGet: { path: /healthz, port: monitor }
            {{- else }}
            httpGet: { path: "/healthz?js-server-only=true", port: monitor }
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: {{ ternary 900 150 $isHa }}
          readinessProbe:
            httpGet: { path: "/healthz?js-server-only=true", port: monitor }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: "/healthz?js-enabled-only=true", port: monitor }
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 3
          {{- if $isHa }}
          lifecycle:
            preStop:
              exec: { command: ["nats-server", "--signal", "ldm=1"] }
          {{- end }}
          resources: {{- toYaml .Values.nats.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/nats/nats.conf, subPath: nats.conf, readOnly: true }
            - { name: keys, mountPath: /etc/nats/keys, readOnly: true }
      volumes:
        - name: config
          configMap: { name: nats-config }
        - name: keys
          secret: { secretName: ringwall-keys-nats }
  volumeClaimTemplates:
    {{- include "ringwall.claim" (dict "root" . "name" "data" "size" .Values.nats.storage) | nindent 4 }}
