# small: one NATS server, and all services in one process.
# ha: three NATS servers on three nodes, and two instances of each service.
# To change the profile of an installation, see docs/operations/servers.md.
profile: small

# What to stop for a restore: none, services, or all (the services and NATS). The agents keep running.
stop: none

# The name of this control plane's environment.
environment: prod

setup:
  # Run a Job that creates the keys and the join token, and follows the cluster's NetworkPolicies.
  # If false, you create them: see docs/kubernetes/install.md.
  enabled: false
  # The mode of all pods in a new installation: visibility, simulation or enforced.
  # An upgrade never changes the mode.
  initialMode: simulation

uninstall:
  # Whether `helm uninstall` removes Ringwall's rules and state from the nodes. auto: if setup.enabled.
  removeRules: auto
  # How long it waits for the nodes. Keep this below helm's --timeout.
  timeoutSeconds: 120

image:
  # Build deploy/Dockerfile, and push the image to a registry that your nodes can reach.
  repository: ringwall
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets with registry credentials, for all pods.
  pullSecrets: []

# The StorageClass of all volumes. Default: the cluster's default class.
storageClass: ""

# The key of a taint that your new nodes should register with. Ringwall removes it once the node
# enforces: see docs/kubernetes/nodes.md. With "", the registrar may not patch nodes.
startupTaint: ringwall.io/agent-not-ready

# Follows the Gateway API's TCPRoutes and UDPRoutes whose parent is a Service. Leave it off if a
# service mesh owns those objects. See docs/kubernetes/routes.md.
gatewayRoutes: false

# Follows the HTTPRoutes on a Service that have only weights, as Flagger and Argo Rollouts write them.
# The split is by connection, not by request. Leave it off if a service mesh owns those objects.
httpRoutesByConnection: false

nats:
  image: nats:2.15.1
  # The size of each server's volume. The store may use 80% of it, and flows take up to 2 GiB.
  storage: 10Gi
  # A new name gives NATS an empty store to restore into. Earlier stores stay on the volumes.
  store: ""
  # Use NodePort or LoadBalancer if hosts outside the cluster join.
  serviceType: ClusterIP
  # The node port of those two types.
  nodePort: 30422
  # The server's GOMEMLIMIT is 80% of the memory limit.
  resources:
    requests: { cpu: 250m, memory: 256Mi }
    limits: { memory: 1Gi }

revocations:
  # Keep the journals of revocations and quarantines on PersistentVolumes. If false, they last as long as their pods.
  persistent: true

# Daily backups on a volume of their own, which outlasts `helm uninstall`: see docs/operations/backup.md.
backup:
  enabled: true
  # The size of that volume. It holds about 20 archives.
  storage: 5Gi

# See docs/operations/alerts.md.
alerts:
  # The hosts that alerts may be posted to, as HOST or HOST:PORT.
  hosts: []
  # The name of a Secret with one key for each secret:NAME of an AlertSink.
  secret: ""
  # The address of your copy of docs/runbook.md. Alerts link to it, and to the console if it is enabled.
  runbookUrl: ""

controlPlane:
  # Variables for every service: see docs/reference/configuration.md.
  env: {}
  # Placement of the services and the NATS servers.
  nodeSelector: {}
  tolerations: []
  # `control-plane` is the small profile's process. The others belong to the ha profile.
  resources:
    control-plane: { requests: { cpu: 100m, memory: 320Mi }, limits: { memory: 2Gi } }
    registrar: { requests: { cpu: 100m, memory: 320Mi }, limits: { memory: 1Gi } }
    renderer: { requests: { cpu: 100m, memory: 320Mi }, limits: { memory: 2Gi } }
    version-keeper: { requests: { cpu: 100m, memory: 192Mi }, limits: { memory: 1Gi } }
    agent-gateway: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 1Gi } }
    flow-keeper: { requests: { cpu: 100m, memory: 192Mi }, limits: { memory: 1Gi } }

agent:
  # How the agent learns the addresses of pods.
  # auto: from the container runtime's NRI, before a pod starts. The agent exits on a node without NRI.
  # nri: the same, but the agent waits for NRI. "off": enforce nodes only.
  # registry: from the API server, later, so new pods start open.
  pods: auto
  # The directory on the node that holds the runtime's nri.sock.
  nriDirectory: /var/run/nri
  # Pods of these namespaces, and of the release's, are open until their policy arrives.
  exemptNamespaces: [kube-system]
  # After a node's reboot, give pods of other namespaces no network until the rules are loaded.
  # This installs a CNI plugin on each node, and one that cannot run it is a critical problem:
  # see docs/kubernetes/nodes.md.
  bootGate: true
  # The container runtime's CNI directories on the nodes. Only the boot gate's pods mount them.
  cni:
    configDirectory: /etc/cni/net.d
    # Default: /opt/cni/bin, or /home/kubernetes/bin on GKE.
    binDirectory: ""
  # Ports that stay open on a node until a rule lists or denies them. auto is sshd, the kubelet, the
  # API server and etcd: [ssh, tcp/10250, tcp/6443, tcp/2379, tcp/2380].
  fallbackPorts: [auto]
  # What no rule can deny on a node, not even a quarantine. If no entry has a prefix, also replace
  # auto above with the ports that you want.
  # alwaysAccept: [tcp/22@10.0.0.0/24]
  # Rules by domain name: see docs/policies/domain-names.md.
  dns:
    # The trusted resolvers, as clients dial them. auto is the kubelet's clusterDNS, which covers
    # NodeLocal DNS. Add the nodes' own resolvers for rules on nodes, or on pods with another dnsPolicy.
    resolvers: [auto]
    # How long a learned address stays open after its TTL: 0s to 1d.
    grace: 10m
    # Add domain names to outbound flows even if no rule has a domain.
    observe: false
  # The port of /livez, /readyz and /metrics, on each node's loopback address.
  httpPort: 18088
  # For a system class, the chart adds the ResourceQuota that GKE requires. "" sets no class.
  priorityClassName: system-node-critical
  # On nodes that enforce SELinux, set { type: spc_t }, so that the agent may use its host paths.
  seLinuxOptions: {}
  # More variables: see docs/reference/configuration.md.
  env: {}
  # Windows, Fargate and virtual nodes are always left out. Pods on a node without an agent are open.
  nodeSelector: {}
  # The limit fits the default budgets for network policies. If you change it, set
  # RINGWALL_NODE_BUDGET_MIB and RINGWALL_NAMESPACE_BUDGET_MIB in controlPlane.env: see docs/setup/sizing.md.
  # New pods and, under rules by domain name, DNS answers wait for the agent. The CPU request keeps
  # busy pods from delaying it.
  resources:
    requests: { cpu: 250m, memory: 160Mi }
    limits: { memory: 512Mi }

# A web console with sign-in. docs/operations/console.md lists the Secrets that it needs.
console:
  enabled: false
  # The console's address in browsers, such as https://console.example.com.
  publicUrl: ""
  tls:
    # console: the pod serves HTTPS with the certificate in `secretName`.
    # proxy: an Ingress or a Gateway does, and reaches the pod over plain HTTP.
    termination: console
    secretName: ringwall-console-tls
  oidc:
    issuer: ""
    clientId: ""
    # Scopes to request besides openid.
    scopes: [profile, email]
    groupsClaim: groups
    # Trust the provider's CA in the key `ca.crt` of the Secret ringwall-console-oidc.
    privateCa: false
  # Groups that see everything except flows, and groups that also see flows.
  viewerGroups: []
  observerGroups: []
  # How often a user's groups are checked again, with a silent sign-in.
  sessionLifetime: 15m
  serviceType: ClusterIP
  # More variables, such as HTTPS_PROXY and NO_PROXY for calls to the provider.
  env: {}
  resources:
    requests: { cpu: 20m, memory: 128Mi }
    limits: { memory: 512Mi }
