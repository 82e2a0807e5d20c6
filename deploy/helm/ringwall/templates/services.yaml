{{- $isHa := eq .Values.profile "ha" }}
{{- $services := splitList " " (include "ringwall.services" .) }}
{{- /* Memory settings: see docs/setup/sizing.md and docs/contributing/adr/0004-huge-pages-for-the-renderer.md. */}}
{{- $tuning := dict
  "control-plane" (dict "NODE_OPTIONS" "--max-semi-space-size=4")
  "renderer" (dict "NODE_OPTIONS" "--max-semi-space-size=4" "GLIBC_TUNABLES" "glibc.malloc.hugetlb=1")
  "flow-keeper" (dict "NODE_OPTIONS" "--max-semi-space-size=16") }}
{{- range $name := ternary $services (list "control-plane") $isHa }}
{{- $isRegistrar := has $name (list "registrar" "control-plane") }}
{{- $hasJournals := or $isRegistrar (eq $name "version-keeper") }}
{{- $hasClaim := and $hasJournals $.Values.revocations.persistent }}
{{- $alerts := ternary ($.Values.alerts | default dict) dict (has $name (list "version-keeper" "control-plane")) }}
{{- $env := dict
  "RINGWALL_KEYS" "/etc/ringwall/keys"
  "RINGWALL_NATS_URL" (include "ringwall.natsUrl" $)
  "RINGWALL_NATS_MONITOR_URL" "http://nats-0.nats-peers:8222"
  "RINGWALL_HTTP_HOST" "::"
  "RINGWALL_ENVIRONMENT" $.Values.environment
  "RINGWALL_REPLICAS" (ternary "3" "1" $isHa) }}
{{- if $hasJournals }}
{{- $_ := set $env "RINGWALL_REVOCATIONS_DIR" "/var/lib/ringwall" }}
{{- end }}
{{- if $isRegistrar }}
{{- $_ := set $env "RINGWALL_KUBERNETES" "on" }}
{{- if $.Values.gatewayRoutes }}
{{- $_ := set $env "RINGWALL_GATEWAY_ROUTES" "on" }}
{{- end }}
{{- if $.Values.httpRoutesByConnection }}
{{- $_ := set $env "RINGWALL_HTTP_ROUTES_BY_CONNECTION" "on" }}
{{- end }}
{{- with include "ringwall.startupTaint" $ }}
{{- $_ := set $env "RINGWALL_STARTUP_TAINT" . }}
{{- end }}
{{- end }}
{{- with $alerts.hosts }}
{{- $_ := set $env "RINGWALL_ALERT_HOSTS" (join "," .) }}
{{- end }}
{{- /* A mistyped address must not keep the control plane from starting. */}}
{{- if and $alerts.hosts ($.Values.console).enabled (regexMatch "^https://[\\w.-]+(:\\d+)?/?$" $.Values.console.publicUrl) }}
{{- $_ := set $env "RINGWALL_ALERT_CONSOLE_URL" $.Values.console.publicUrl }}
{{- end }}
{{- with $alerts.runbookUrl }}
{{- $_ := set $env "RINGWALL_ALERT_RUNBOOK_URL" . }}
{{- end }}
{{- if $alerts.secret }}
{{- $_ := set $env "RINGWALL_ALERT_SECRETS_DIR" "/etc/ringwall/alert-secrets" }}
{{- end }}
{{- $env = mergeOverwrite $env (get $tuning $name | default dict) $.Values.controlPlane.env }}
---
apiVersion: apps/v1
kind: {{ ternary "StatefulSet" "Deployment" $hasClaim }}
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
spec:
  replicas: {{ ternary (ternary 2 1 $isHa) 0 (eq ($.Values.stop | default "none") "none") }}
  {{- if $hasClaim }}
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  {{- else }}
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  {{- end }}
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  template:
    metadata:
      labels: { app.kubernetes.io/name: {{ $name }} }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      serviceAccountName: {{ ternary "registrar" "ringwall" $isRegistrar }}
      automountServiceAccountToken: {{ $isRegistrar }}
      terminationGracePeriodSeconds: 15
      {{- include "ringwall.controlPlanePod" (dict "root" $ "user" 10001) | nindent 6 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: {{ $name }} }
      containers:
        - name: {{ $name }}
          {{- include "ringwall.image" $ | nindent 10 }}
          args: [{{ quote $name }}]
          env: {{- include "ringwall.env" $env | trim | nindent 12 }}
          ports:
            - { name: http, containerPort: 8080 }
          startupProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          # A held control plane is not ready on purpose, and must not be restarted for that.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- get $.Values.controlPlane.resources $name | toYaml | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            {{- if $isHa }}
            - { name: keys, mountPath: /etc/ringwall/keys, readOnly: true }
            {{- else }}
            {{- range $services }}
            - { name: keys-{{ . }}, mountPath: /etc/ringwall/keys/{{ . }}, readOnly: true }
            {{- end }}
            {{- end }}
            {{- if $hasJournals }}
            - { name: revocations, mountPath: /var/lib/ringwall }
            {{- end }}
            {{- if $alerts.secret }}
            - { name: alert-secrets, mountPath: /etc/ringwall/alert-secrets, readOnly: true }
            {{- end }}
      volumes:
        {{- with $alerts.secret }}
        # Optional, so that a missing Secret stops only alerts, and not the delivery of policies.
        - name: alert-secrets
          secret: { secretName: {{ quote . }}, optional: true }
        {{- end }}
        {{- if $isHa }}
        - name: keys
          secret: { secretName: ringwall-keys-{{ $name }} }
        {{- else }}
        {{- range $services }}
        - name: keys-{{ . }}
          secret: { secretName: ringwall-keys-{{ . }} }
        {{- end }}
        {{- end }}
        {{- if and $hasJournals (not $hasClaim) }}
        - name: revocations
          emptyDir: {}
        {{- end }}
  {{- if $hasClaim }}
  volumeClaimTemplates:
    {{- include "ringwall.claim" (dict "root" $ "name" "revocations" "size" "1Gi") | nindent 4 }}
  {{- end }}
{{- end }}
