# One agent for each node, in the node's own network: it enforces for the host, not for its pods.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: agent
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: agent }
  updateStrategy:
    rollingUpdate: { maxUnavailable: 10% }
  template:
    metadata:
      labels: { app.kubernetes.io/name: agent }
    spec:
      serviceAccountName: agent
      automountServiceAccountToken: false
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      priorityClassName: system-node-critical
      tolerations:
        - { operator: Exists }
      terminationGracePeriodSeconds: 15
      securityContext:
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: agent
          image: ringwall
          args: ["agent"]
          env:
            # Names the workload, a dot as two underscores. Its key is made on the node and stays there.
            - name: RINGWALL_NODE
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - { name: RINGWALL_BACKEND, value: nftables }
            - { name: RINGWALL_STATE_DIR, value: /var/lib/ringwall }
            # Read once, when the node has no key of its own yet.
            - { name: RINGWALL_JOIN, value: /etc/ringwall/join/line }
            - { name: RINGWALL_POD_TOKEN, value: /etc/ringwall/join/pod-token }
            # What a node must never lose: SSH, the kubelet, the API server and etcd where it runs.
            - { name: RINGWALL_ALWAYS_ACCEPT, value: "tcp/22,tcp/10250,tcp/6443,tcp/2379,tcp/2380" }
            - { name: RINGWALL_HTTP_HOST, value: 127.0.0.1 }
            - { name: RINGWALL_HTTP_PORT, value: "18088" }
          startupProbe:
            exec:
              {
                command:
                  [
                    "node",
                    "-e",
                    "fetch('http://127.0.0.1:18088/livez').then(r=>process.exit(r.ok?0:1),()=>process.exit(1))",
                  ],
              }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 24
          readinessProbe:
            exec: { command: ["node", "/opt/ringwall/entrypoint.mjs", "health"] }
            periodSeconds: 20
            timeoutSeconds: 5
          resources:
            requests: { cpu: 20m, memory: 64Mi }
            limits: { memory: 256Mi }
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: ["ALL"], add: ["NET_ADMIN"] }
          volumeMounts:
            - { name: state, mountPath: /var/lib/ringwall }
            - { name: run, mountPath: /run/ringwall }
            - { name: join, mountPath: /etc/ringwall/join, readOnly: true }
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
              - secret: { name: ringwall-join }
              # The cluster's word for which node this is.
              - serviceAccountToken: { path: pod-token, audience: ringwall, expirationSeconds: 600 }
