# The defaults of the first released chart, which `helm upgrade --reuse-values` keeps.
profile: small
environment: prod
image:
  repository: ringwall
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
storageClass: ""
nats:
  image: nats:2.14.6
  storage: 10Gi
  serviceType: ClusterIP
  nodePort: 30422
  resources:
    requests: { cpu: 250m, memory: 256Mi }
    limits: { memory: 1Gi }
revocations:
  persistent: true
alerts:
  hosts: []
  secret: ""
controlPlane:
  env: {}
  nodeSelector: {}
  tolerations: []
  resources:
    control-plane: { requests: { cpu: 100m, memory: 320Mi }, limits: { memory: 2Gi } }
    registrar: { requests: { cpu: 100m, memory: 320Mi }, limits: { memory: 1Gi } }
    renderer: { requests: { cpu: 100m, memory: 320Mi }, limits: { memory: 2Gi } }
    version-keeper: { requests: { cpu: 100m, memory: 192Mi }, limits: { memory: 1Gi } }
    agent-gateway: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 1Gi } }
    flow-keeper: { requests: { cpu: 100m, memory: 192Mi }, limits: { memory: 1Gi } }
agent:
  pods: auto
  nriDirectory: /var/run/nri
  exemptNamespaces: [kube-system]
  alwaysAccept: [tcp/22, tcp/10250, tcp/6443, tcp/2379, tcp/2380]
  httpPort: 18088
  env: {}
  nodeSelector: {}
  resources:
    requests: { cpu: 20m, memory: 96Mi }
    limits: { memory: 512Mi }
console:
  enabled: false
  publicUrl: ""
  tls:
    termination: console
    secretName: ringwall-console-tls
  oidc:
    issuer: ""
    clientId: ""
    scopes: [profile, email]
    groupsClaim: groups
    privateCa: false
  viewerGroups: []
  observerGroups: []
  sessionLifetime: 8h
  serviceType: ClusterIP
  env: {}
  resources:
    requests: { cpu: 20m, memory: 128Mi }
    limits: { memory: 512Mi }
