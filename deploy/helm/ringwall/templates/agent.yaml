{{- $agent := .Values.agent }}
{{- include "ringwall.requireNri" . }}
{{- $usesNri := has $agent.pods (list "auto" "nri") }}
{{- /* Up to 0.8.0, alwaysAccept had all open ports, and no prefixes. With --reuse-values, there is no fallbackPorts. */}}
{{- $oldDefault := list "tcp/22" "tcp/10250" "tcp/6443" "tcp/2379" "tcp/2380" }}
{{- $accepted := $agent.alwaysAccept | default list }}
{{- $isOldDefault := eq (join "," $accepted) (join "," $oldDefault) }}
{{- $fallback := hasKey $agent "fallbackPorts" | ternary $agent.fallbackPorts ($isOldDefault | ternary (list "auto") list) | default list }}
{{- if has "auto" $fallback }}
{{- $left := $oldDefault }}
{{- range $accepted }}{{ $left = without $left . }}{{ end }}
{{- if and (hasKey $agent "alwaysAccept") $left (not (contains "@" (join "," $accepted))) }}
{{- fail (printf "agent.alwaysAccept no longer closes the ports that it leaves out (%s). Set agent.fallbackPorts to [] to close them, or to [ssh, %s] to keep them open until a rule lists them." (join ", " $left) (join ", " (rest $oldDefault))) }}
{{- end }}
{{- $fallback = concat (prepend (rest $oldDefault) "ssh") (without $fallback "auto") }}
{{- end }}
{{- if $isOldDefault }}{{ $accepted = list }}{{ end }}
{{- $env := dict
  "RINGWALL_BACKEND" "nftables"
  "RINGWALL_STATE_DIR" "/var/lib/ringwall"
  "RINGWALL_NATS_URL" (include "ringwall.natsUrl" .)
  "RINGWALL_JOIN" "/etc/ringwall/join/line"
  "RINGWALL_POD_TOKEN" "/etc/ringwall/join/pod-token"
  "RINGWALL_FALLBACK_PORTS" (join "," $fallback)
  "RINGWALL_ALWAYS_ACCEPT" (join "," $accepted)
  "RINGWALL_DNS_RESOLVERS" (($agent.dns).resolvers | default (list "auto") | join ",")
  "RINGWALL_DNS_GRACE" (($agent.dns).grace | default "10m")
  "RINGWALL_DNS_OBSERVE" (($agent.dns).observe | default false | ternary "yes" "no")
  "RINGWALL_PODS" $agent.pods
  "RINGWALL_EXEMPT_NAMESPACES" (include "ringwall.exemptNamespaces" .)
  "RINGWALL_BOOT_GATE" (include "ringwall.hasBootGate" . | empty | ternary "no" "open")
  "RINGWALL_HTTP_HOST" "127.0.0.1"
  "RINGWALL_HTTP_PORT" (toString (int $agent.httpPort)) -}}
# One agent on each node. It runs in the node's network, so it starts without pod networking or DNS.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: agent
  namespace: {{ quote $.Release.Namespace }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: agent }
  updateStrategy:
    rollingUpdate: { maxUnavailable: 10% }
  template:
    metadata:
      labels: { app.kubernetes.io/name: agent }
      annotations:
        # Lets this pod start on a runtime that requires the agent's NRI plugin: see docs/kubernetes/nodes.md.
        ringwall.io/tolerate-missing-nri: "true"
    spec:
      serviceAccountName: agent
      automountServiceAccountToken: false
      # Puts the pods' resolver into the agent's resolv.conf, so that rules by domain name trust it.
      dnsPolicy: ClusterFirstWithHostNet
      terminationGracePeriodSeconds: 15
      {{- include "ringwall.agentPod" . | nindent 6 }}
      containers:
        - name: agent
          {{- include "ringwall.image" . | nindent 10 }}
          args: ["agent"]
          env:
            - name: RINGWALL_NODE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: RINGWALL_POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            {{- include "ringwall.env" (mergeOverwrite $env $agent.env) | trim | nindent 12 }}
          startupProbe:
            httpGet: { host: 127.0.0.1, path: /livez, port: {{ int $agent.httpPort }} }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          readinessProbe:
            httpGet: { host: 127.0.0.1, path: /readyz, port: {{ int $agent.httpPort }} }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $agent.resources | nindent 12 }}
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"], add: ["NET_ADMIN"] }
          volumeMounts:
            - { name: state, mountPath: /var/lib/ringwall }
            - { name: run, mountPath: /run/ringwall }
            - { name: join, mountPath: /etc/ringwall/join, readOnly: true }
            - { name: cgroups, mountPath: /node/cgroup, readOnly: true }
            {{- if $usesNri }}
            - { name: nri, mountPath: /var/run/nri, readOnly: true }
            {{- end }}
      volumes:
        - name: state
          hostPath: { path: /var/lib/ringwall, type: DirectoryOrCreate }
        # Holds the lock that keeps a second agent off the node, and policies that the disk cannot
        # take. Both must be shared with the node and outlive the pod.
        - name: run
          hostPath: { path: /run/ringwall, type: DirectoryOrCreate }
        - name: join
          projected:
            defaultMode: 0400
            sources:
              # Optional, because on a node with earlier rules, only a running agent opens the
              # control plane's pods, which must run before this Secret can be created.
              - secret: { name: ringwall-join, optional: true }
              # Proves to the registrar which node this pod runs on.
              - serviceAccountToken: { path: pod-token, audience: ringwall, expirationSeconds: 600 }
        # Shows which listening sockets are sshd's.
        - name: cgroups
          hostPath: { path: /sys/fs/cgroup }
        {{- if $usesNri }}
        # Mount the directory, because the runtime recreates its socket when it restarts.
        - name: nri
          hostPath: { path: {{ quote $agent.nriDirectory }}, type: DirectoryOrCreate }
        {{- end }}
{{- include "ringwall.priorityQuota" (dict "root" . "metadata" (dict "name" "agent" "namespace" .Release.Namespace)) }}
