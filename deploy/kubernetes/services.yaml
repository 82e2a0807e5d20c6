# Generated from deploy/helm/ringwall by `npm run generate manifests`. Do not edit.
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: registrar
  namespace: "ringwall"
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app.kubernetes.io/name: registrar }
  template:
    metadata:
      labels: { app.kubernetes.io/name: registrar }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      serviceAccountName: registrar
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 15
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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: registrar }
      containers:
        - name: registrar
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          args: ["registrar"]
          env:
            - { name: RINGWALL_ENVIRONMENT, value: "prod" }
            - { name: RINGWALL_HTTP_HOST, value: "::" }
            - { name: RINGWALL_KEYS, value: "/etc/ringwall/keys" }
            - { name: RINGWALL_KUBERNETES, value: "on" }
            - { name: RINGWALL_NATS_MONITOR_URL, value: "http://nats-0.nats-peers:8222" }
            - { name: RINGWALL_NATS_URL, value: "$(NATS_PORT)" }
            - { name: RINGWALL_REPLICAS, value: "3" }
            - { name: RINGWALL_REVOCATIONS_DIR, value: "/var/lib/ringwall" }
            - { name: RINGWALL_STARTUP_TAINT, value: "ringwall.io/agent-not-ready" }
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
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 320Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: keys, mountPath: /etc/ringwall/keys, readOnly: true }
            - { name: revocations, mountPath: /var/lib/ringwall }
      volumes:
        - name: keys
          secret: { secretName: ringwall-keys-registrar }
        - name: revocations
          emptyDir: {}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: renderer
  namespace: "ringwall"
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app.kubernetes.io/name: renderer }
  template:
    metadata:
      labels: { app.kubernetes.io/name: renderer }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      serviceAccountName: ringwall
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: renderer }
      containers:
        - name: renderer
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          args: ["renderer"]
          env:
            - { name: GLIBC_TUNABLES, value: "glibc.malloc.hugetlb=1" }
            - { name: NODE_OPTIONS, value: "--max-semi-space-size=4" }
            - { name: RINGWALL_ENVIRONMENT, value: "prod" }
            - { name: RINGWALL_HTTP_HOST, value: "::" }
            - { name: RINGWALL_KEYS, value: "/etc/ringwall/keys" }
            - { name: RINGWALL_NATS_MONITOR_URL, value: "http://nats-0.nats-peers:8222" }
            - { name: RINGWALL_NATS_URL, value: "$(NATS_PORT)" }
            - { name: RINGWALL_REPLICAS, value: "3" }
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
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 320Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: keys, mountPath: /etc/ringwall/keys, readOnly: true }
      volumes:
        - name: keys
          secret: { secretName: ringwall-keys-renderer }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: version-keeper
  namespace: "ringwall"
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app.kubernetes.io/name: version-keeper }
  template:
    metadata:
      labels: { app.kubernetes.io/name: version-keeper }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      serviceAccountName: ringwall
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: version-keeper }
      containers:
        - name: version-keeper
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          args: ["version-keeper"]
          env:
            - { name: RINGWALL_ENVIRONMENT, value: "prod" }
            - { name: RINGWALL_HTTP_HOST, value: "::" }
            - { name: RINGWALL_KEYS, value: "/etc/ringwall/keys" }
            - { name: RINGWALL_NATS_MONITOR_URL, value: "http://nats-0.nats-peers:8222" }
            - { name: RINGWALL_NATS_URL, value: "$(NATS_PORT)" }
            - { name: RINGWALL_REPLICAS, value: "3" }
            - { name: RINGWALL_REVOCATIONS_DIR, value: "/var/lib/ringwall" }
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
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 192Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: keys, mountPath: /etc/ringwall/keys, readOnly: true }
            - { name: revocations, mountPath: /var/lib/ringwall }
      volumes:
        - name: keys
          secret: { secretName: ringwall-keys-version-keeper }
        - name: revocations
          emptyDir: {}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: agent-gateway
  namespace: "ringwall"
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app.kubernetes.io/name: agent-gateway }
  template:
    metadata:
      labels: { app.kubernetes.io/name: agent-gateway }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      serviceAccountName: ringwall
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: agent-gateway }
      containers:
        - name: agent-gateway
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          args: ["agent-gateway"]
          env:
            - { name: RINGWALL_ENVIRONMENT, value: "prod" }
            - { name: RINGWALL_HTTP_HOST, value: "::" }
            - { name: RINGWALL_KEYS, value: "/etc/ringwall/keys" }
            - { name: RINGWALL_NATS_MONITOR_URL, value: "http://nats-0.nats-peers:8222" }
            - { name: RINGWALL_NATS_URL, value: "$(NATS_PORT)" }
            - { name: RINGWALL_REPLICAS, value: "3" }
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
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: keys, mountPath: /etc/ringwall/keys, readOnly: true }
      volumes:
        - name: keys
          secret: { secretName: ringwall-keys-agent-gateway }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: flow-keeper
  namespace: "ringwall"
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels: { app.kubernetes.io/name: flow-keeper }
  template:
    metadata:
      labels: { app.kubernetes.io/name: flow-keeper }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
    spec:
      serviceAccountName: ringwall
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: flow-keeper }
      containers:
        - name: flow-keeper
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          args: ["flow-keeper"]
          env:
            - { name: NODE_OPTIONS, value: "--max-semi-space-size=16" }
            - { name: RINGWALL_ENVIRONMENT, value: "prod" }
            - { name: RINGWALL_HTTP_HOST, value: "::" }
            - { name: RINGWALL_KEYS, value: "/etc/ringwall/keys" }
            - { name: RINGWALL_NATS_MONITOR_URL, value: "http://nats-0.nats-peers:8222" }
            - { name: RINGWALL_NATS_URL, value: "$(NATS_PORT)" }
            - { name: RINGWALL_REPLICAS, value: "3" }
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
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 192Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
          volumeMounts:
            - { name: keys, mountPath: /etc/ringwall/keys, readOnly: true }
      volumes:
        - name: keys
          secret: { secretName: ringwall-keys-flow-keeper }
