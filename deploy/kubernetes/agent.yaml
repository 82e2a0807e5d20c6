# Generated from deploy/helm/ringwall by `npm run generate manifests`. Do not edit.
---
# GKE admits this priority class only in a namespace that has a quota for it.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: agent
  namespace: ringwall
spec:
  hard: { pods: 1M }
  scopeSelector:
    matchExpressions:
      - { scopeName: PriorityClass, operator: In, values: [system-node-critical] }
---
# One agent on each node. It runs in the node's network, so it starts without pod networking or DNS.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: agent
  namespace: "ringwall"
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
      hostNetwork: true
      tolerations:
        - { operator: Exists }
      securityContext:
        seccompProfile: { type: RuntimeDefault }
      priorityClassName: system-node-critical
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - { key: kubernetes.io/os, operator: NotIn, values: [windows] }
                  - { key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate] }
                  - { key: type, operator: NotIn, values: [virtual-kubelet] }
      containers:
        - name: agent
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          args: ["agent"]
          env:
            - name: RINGWALL_NODE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: RINGWALL_POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: RINGWALL_ALWAYS_ACCEPT, value: "" }
            - { name: RINGWALL_BACKEND, value: "nftables" }
            - { name: RINGWALL_BOOT_GATE, value: "open" }
            - { name: RINGWALL_DNS_GRACE, value: "10m" }
            - { name: RINGWALL_DNS_OBSERVE, value: "no" }
            - { name: RINGWALL_DNS_RESOLVERS, value: "auto" }
            - { name: RINGWALL_EXEMPT_NAMESPACES, value: "ringwall,kube-system" }
            - { name: RINGWALL_FALLBACK_PORTS, value: "ssh,tcp/10250,tcp/6443,tcp/2379,tcp/2380" }
            - { name: RINGWALL_HTTP_HOST, value: "127.0.0.1" }
            - { name: RINGWALL_HTTP_PORT, value: "18088" }
            - { name: RINGWALL_JOIN, value: "/etc/ringwall/join/line" }
            - { name: RINGWALL_NATS_URL, value: "$(NATS_PORT)" }
            - { name: RINGWALL_PODS, value: "auto" }
            - { name: RINGWALL_POD_TOKEN, value: "/etc/ringwall/join/pod-token" }
            - { name: RINGWALL_STATE_DIR, value: "/var/lib/ringwall" }
          startupProbe:
            httpGet: { host: 127.0.0.1, path: /livez, port: 18088 }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          readinessProbe:
            httpGet: { host: 127.0.0.1, path: /readyz, port: 18088 }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 250m
              memory: 160Mi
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
            - { name: nri, mountPath: /var/run/nri, readOnly: true }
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
        # Mount the directory, because the runtime recreates its socket when it restarts.
        - name: nri
          hostPath: { path: "/var/run/nri", type: DirectoryOrCreate }
