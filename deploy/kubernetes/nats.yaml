# Generated from deploy/helm/ringwall by `npm run generate manifests`. Do not edit.
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: nats-config
  namespace: "ringwall"
data:
  nats.conf: |
    # The NATS configuration of the ha profile. The StatefulSet sets the variables.
    # Generated: update it with `npm test -- test/system/e2e/nats-config.test.ts --update`.
    server_name: $NATS_NAME
    listen: "0.0.0.0:4222"
    http: "0.0.0.0:8222"
    max_payload: 1MB
    # Disconnect a frozen client within 15 s, so that it receives no more requests.
    ping_interval: "5s"
    ping_max: 2
    # Allow time for many hosts that connect at once.
    authorization { timeout: 10 }

    jetstream {
      store_dir: "/data"
      # Sync before acknowledging; otherwise a power failure can lose two minutes.
      sync_interval: always
      max_memory_store: 256MB
      max_file_store: 8GB
    }

    tls {
      cert_file: "/etc/nats/keys/server.pem"
      key_file: "/etc/nats/keys/server.key"
      # The default of 2 s is too short for a client on a busy machine.
      timeout: 10
    }

    cluster {
      name: "ringwall"
      listen: "0.0.0.0:6222"
      advertise: $NATS_ADVERTISE
      # Mutual TLS: both ends of a route must present a certificate from ca_file.
      tls {
        cert_file: "/etc/nats/keys/route.pem"
        key_file: "/etc/nats/keys/route.key"
        ca_file: "/etc/nats/keys/ca.pem"
        verify: true
        timeout: 5
      }
      routes: [
        "nats-route://nats-0.nats-peers:6222"
        "nats-route://nats-1.nats-peers:6222"
        "nats-route://nats-2.nats-peers:6222"
      ]
    }

    # Keeps the account updates from `ringwall keys apply` across restarts.
    # A server that missed one asks the others at this interval.
    resolver { type: full, dir: "/data/accounts", interval: "1s" }
    include "keys/accounts.conf"

    # A server that is told to stop first lets its clients move to the others.
    lame_duck_duration: "30s"

    # A restarted container reads this file again. In a pod of the other profile, it then fails here.
    server_tags: [$NATS_PROFILE_HA]
  check-store.sh: |
    # Fails if NATS would open the store of the other profile. A cluster deletes the streams of a single
    # server as orphans. The argument is the configuration that NATS is about to start with.
    set -eu
    shopt -s nullglob
    store=$(sed -n 's/^ *store_dir: "\(.*\)"$/\1/p' "$1")
    mapfile -t peers < <(sed -n 's|^ *"nats-route://\(.*\):\(.*\)"$|\1/\2|p' "$1")
    streams=("$store"/jetstream/*/streams/*)
    # Only a cluster has this Raft group.
    meta=("$store"/jetstream/*/_js_/_meta_)
    profile=small
    ((${#peers[@]} == 0)) || profile=ha
    owner=$profile
    ((${#streams[@]} == 0)) || owner=small
    ((${#meta[@]} == 0)) || owner=ha
    if [ "$owner" != "$profile" ]; then
      echo "The profile $profile cannot open $store, which belongs to the profile $owner. Nothing was changed." \
        "Go back to $owner, or see docs/operations/servers.md to change the profile."
      exit 1
    fi
    # Two servers with empty volumes would form a new cluster beside a first server that has a store.
    ((${#meta[@]} == 0)) && [[ $NATS_NAME != *-0 ]] || exit 0
    echo "Waiting for another server of the cluster. If nats-0 still has the store of the profile small," \
      "go back to that profile, or see docs/operations/servers.md to change it."
    while sleep 1; do
      for peer in "${peers[@]}"; do
        if timeout 3 bash -c ': <"/dev/tcp/$0"' "$peer" 2>/dev/null; then exit 0; fi
      done
    done
---
apiVersion: v1
kind: Service
metadata:
  name: nats
  namespace: "ringwall"
  labels: { app.kubernetes.io/part-of: ringwall }
spec:
  type: ClusterIP
  ipFamilyPolicy: PreferDualStack
  selector: { app.kubernetes.io/name: nats }
  ports:
    - name: client
      port: 4222
---
apiVersion: v1
kind: Service
metadata:
  name: nats-peers
  namespace: "ringwall"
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
  namespace: "ringwall"
  annotations:
    ringwall.io/store: /data
    ringwall.io/first-profile: ha
spec:
  serviceName: nats-peers
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: nats }
  template:
    metadata:
      labels: { app.kubernetes.io/name: nats }
      annotations:
        checksum/config: 1a080e1ba67452f1991001042d7a0bb9b4ca9b2d36237d5691955ad3ecf55a66
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10002
        runAsGroup: 10002
        fsGroup: 10002
        seccompProfile: { type: RuntimeDefault }
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - key: ringwall.io/agent-not-ready
          operator: Exists
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: nats }
      initContainers:
        - name: check-store
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          resources:
            requests: { cpu: 20m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"] }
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
          image: "nats:2.15.1"
          args: ["--config", "/etc/nats/nats.conf"]
          env:
            - name: NATS_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: NATS_ADVERTISE, value: "$(NATS_NAME).nats-peers:6222" }
            - { name: NATS_PROFILE_HA, value: ha }
            # Keep this at 80% of the memory limit. Go otherwise lets its heap grow to twice the live data.
            - { name: GOMEMLIMIT, value: 819MiB }
          ports:
            - { name: client, containerPort: 4222 }
            - { name: route, containerPort: 6222 }
            - { name: monitor, containerPort: 8222 }
          startupProbe:
            # Passes once every stream has caught up, so a rolling update keeps a quorum. A cold start
            # needs `podManagementPolicy: Parallel` and `publishNotReadyAddresses` to pass it.
            httpGet: { path: /healthz, port: monitor }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          readinessProbe:
            httpGet: { path: "/healthz?js-server-only=true", port: monitor }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: "/healthz?js-enabled-only=true", port: monitor }
            periodSeconds: 20
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            preStop:
              exec: { command: ["nats-server", "--signal", "ldm=1"] }
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 256Mi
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
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests: { storage: 10Gi }
