{{- if (.Values.console).enabled }}
{{- $console := .Values.console }}
{{- $hasCertificate := eq $console.tls.termination "console" }}
{{- $scheme := ternary "HTTPS" "HTTP" $hasCertificate }}
{{- if not (or $console.viewerGroups $console.observerGroups) }}
{{- fail "set console.viewerGroups, console.observerGroups or both" }}
{{- end }}
{{- if and (not $hasCertificate) (ne $console.serviceType "ClusterIP") }}
{{- fail "with console.tls.termination=proxy the console serves plain HTTP, so console.serviceType must be ClusterIP" }}
{{- end }}
{{- $env := dict
  "RINGWALL_CONTEXT" "/etc/ringwall/keys/console"
  "RINGWALL_NATS_URL" (include "ringwall.natsUrl" .)
  "RINGWALL_CONSOLE_LISTEN" "[::]:8080"
  "RINGWALL_CONSOLE_PUBLIC_URL" (required "set console.publicUrl" $console.publicUrl)
  "RINGWALL_CONSOLE_TLS_TERMINATION" $console.tls.termination
  "RINGWALL_CONSOLE_OIDC_ISSUER" (required "set console.oidc.issuer" $console.oidc.issuer)
  "RINGWALL_CONSOLE_OIDC_CLIENT_ID" (required "set console.oidc.clientId" $console.oidc.clientId)
  "RINGWALL_CONSOLE_OIDC_CLIENT_SECRET_FILE" "/etc/ringwall/oidc/client-secret"
  "RINGWALL_CONSOLE_OIDC_SCOPES" (toJson $console.oidc.scopes)
  "RINGWALL_CONSOLE_OIDC_GROUPS_CLAIM" $console.oidc.groupsClaim
  "RINGWALL_CONSOLE_VIEWER_GROUPS" (toJson $console.viewerGroups)
  "RINGWALL_CONSOLE_OBSERVER_GROUPS" (toJson $console.observerGroups)
  "RINGWALL_CONSOLE_SESSION_LIFETIME" $console.sessionLifetime }}
{{- if $hasCertificate }}
{{- $_ := set $env "RINGWALL_CONSOLE_TLS_CERT" "/etc/ringwall/tls/tls.crt" }}
{{- $_ := set $env "RINGWALL_CONSOLE_TLS_KEY" "/etc/ringwall/tls/tls.key" }}
{{- end }}
{{- if $console.oidc.privateCa }}
{{- $_ := set $env "NODE_EXTRA_CA_CERTS" "/etc/ringwall/oidc/ca.crt" }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: console
  namespace: {{ quote $.Release.Namespace }}
spec:
  # Sessions are in the console's memory, so there is exactly one.
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: console }
  template:
    metadata:
      labels: { app.kubernetes.io/name: console }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
      {{- include "ringwall.controlPlanePod" (dict "root" . "user" 10001) | nindent 6 }}
      containers:
        - name: console
          {{- include "ringwall.image" . | nindent 10 }}
          args: ["ringwall", "console"]
          env: {{- include "ringwall.env" (mergeOverwrite $env $console.env) | trim | nindent 12 }}
          ports:
            - { name: web, containerPort: 8080 }
          startupProbe:
            httpGet: { path: /livez, port: web, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: web, scheme: {{ $scheme }} }
            periodSeconds: 20
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: web, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $console.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: keys, mountPath: /etc/ringwall/keys/console, readOnly: true }
            - { name: oidc, mountPath: /etc/ringwall/oidc, readOnly: true }
            {{- if $hasCertificate }}
            - { name: tls, mountPath: /etc/ringwall/tls, readOnly: true }
            {{- end }}
      volumes:
        - name: keys
          secret: { secretName: ringwall-keys-console }
        - name: oidc
          secret: { secretName: ringwall-console-oidc }
        {{- if $hasCertificate }}
        - name: tls
          secret: { secretName: {{ quote $console.tls.secretName }} }
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: console
  namespace: {{ quote $.Release.Namespace }}
  labels: { app.kubernetes.io/part-of: ringwall }
spec:
  type: {{ $console.serviceType }}
  ipFamilyPolicy: PreferDualStack
  selector: { app.kubernetes.io/name: console }
  ports:
    - { name: {{ lower $scheme }}, port: {{ ternary 443 80 $hasCertificate }}, targetPort: web }
{{- end }}
