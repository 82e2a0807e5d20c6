# Generated from deploy/helm/ringwall by `npm run generate manifests`. Do not edit.
---
# Installs the CNI plugin that holds pods after a reboot: see docs/kubernetes/nodes.md. It has a pod of
# its own, so that a node whose CNI directories cannot be mounted still gets its agent.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: boot-gate
  namespace: "ringwall"
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: boot-gate }
  # The plugin works without this pod, and a pod that cannot start must not hold up the others.
  updateStrategy:
    rollingUpdate: { maxUnavailable: 100% }
  template:
    metadata:
      labels: { app.kubernetes.io/name: boot-gate }
      annotations: { ringwall.io/tolerate-missing-nri: "true" }
    # It has no priority class, so that it displaces no pod from a full node.
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 5
      hostNetwork: true
      tolerations:
        - { operator: Exists }
      securityContext:
        seccompProfile: { type: RuntimeDefault }
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - { key: kubernetes.io/os, operator: NotIn, values: [windows] }
                  - { key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate] }
                  - { key: type, operator: NotIn, values: [virtual-kubelet] }
                  - { key: ringwall.io/nri-required, operator: NotIn, values: ["true"] }
      containers:
        - name: boot-gate
          image: "ringwall:0.9.0"
          imagePullPolicy: IfNotPresent
          args: ["agent", "--boot-gate", "install"]
          env:
            - name: RINGWALL_POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: RINGWALL_CNI_BIN_DIR, value: "/opt/cni/bin" }
            - { name: RINGWALL_CNI_CONFIG_DIR, value: "/etc/cni/net.d" }
            - { name: RINGWALL_EXEMPT_NAMESPACES, value: "ringwall,kube-system" }
            - { name: RINGWALL_NODE_SHELL, value: "/node/bin/sh" }
          resources:
            requests: { cpu: 5m, memory: 48Mi }
            limits: { memory: 256Mi }
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            # Some installers give the CNI directories to another user than root.
            capabilities: { drop: ["ALL"], add: ["DAC_OVERRIDE"] }
          # The directories have the node's paths, because the plugin's script names them.
          volumeMounts:
            - { name: state, mountPath: /var/lib/ringwall }
            - { name: run, mountPath: /run/ringwall }
            - { name: cni-config, mountPath: "/etc/cni/net.d" }
            - { name: cni-bin, mountPath: "/opt/cni/bin" }
            - { name: node-bin, mountPath: /node/bin, readOnly: true }
            - name: containerd
              mountPath: /run/containerd
              readOnly: true
              # The directory has the mounts of running containers, which this pod must not keep alive.
              mountPropagation: HostToContainer
      volumes:
        - name: state
          hostPath: { path: /var/lib/ringwall, type: DirectoryOrCreate }
        - name: run
          hostPath: { path: /run/ringwall, type: DirectoryOrCreate }
        - name: cni-config
          hostPath: { path: "/etc/cni/net.d", type: DirectoryOrCreate }
        - name: cni-bin
          hostPath: { path: "/opt/cni/bin", type: DirectoryOrCreate }
        # Shows whether the node has a shell, without which the gate would fail every pod.
        - name: node-bin
          hostPath: { path: /bin }
        # Tells where the runtime looks for plugins. One that it cannot find would fail every pod too.
        - name: containerd
          hostPath: { path: /run/containerd, type: DirectoryOrCreate }
