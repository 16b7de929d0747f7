# The manual is docs/how-to/run-on-kubernetes.md.

image:
  # Required. No public image exists, so build one and push it to your registry.
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# The prefix of all object names. The default is derived from the release name.
fullnameOverride: ""
clusterDomain: cluster.local

# The number of nodes. Each node is a broker, and its ID is the ordinal of its pod.
replicas: 3
# The first nodes are also controllers. This number cannot change after the installation.
controllers: 3
# The IDs of drained nodes. The chart lowers replicas only if the removed nodes are listed here.
drainedNodes: []
# Allows an upgrade while a node is not ready, although Kubernetes may then stop a second node.
allowDowntime: false
# The cluster level to finalize, which prevents a rollback. Set it in a separate upgrade, when all pods run the new image.
# 0 finalizes nothing. A new cluster starts at the newest level.
finalizeLevel: 0

# Broker properties, such as log.retention.hours: 72. A change restarts the nodes one at a time.
config: {}

persistence:
  size: 20Gi
  # Empty selects the default storage class.
  storageClass: ""

# Go's memory limit and its number of threads follow the limits.
resources:
  requests: {cpu: 100m, memory: 512Mi}
  limits: {memory: 2Gi}

rack:
  # Whether broker.rack is taken from the Kubernetes node.
  enabled: true
  # The node label that defines racks and the spreading of pods.
  label: topology.kubernetes.io/zone
  # pod reads the copy of the zone label that Kubernetes 1.35 and later add to a pod.
  # node reads the label through the API, which needs a ClusterRole. auto prefers pod if Helm can see the cluster.
  source: auto

spread:
  # DoNotSchedule leaves a pod pending instead of placing it unevenly. Use it in production.
  zones: ScheduleAnyway
  hosts: ScheduleAnyway

podDisruptionBudget:
  # Allows the eviction of one node, and of one pod of each service, at a time.
  enabled: true
  # Applies the nodes' budget to rollouts too. That needs permission to create a ValidatingAdmissionPolicy and its binding.
  rollouts: true

# In networkPolicy, tls and auth, enabled is true, false or auto. auto means true, but Helm stops if an existing cluster
# does not have that protection yet. Argo CD and helm template cannot see the cluster, so they need true or false.
networkPolicy:
  # Restricts incoming connections. The lists contain peers, such as {namespaceSelector: {matchLabels: {team: shop}}}.
  enabled: auto
  # The clients of the brokers and the services. Empty allows all pods in the release's namespace.
  clients: []
  # The pods that scrape metrics. They also reach the services' APIs, which use the same ports.
  monitoring: []

tls:
  # Encrypts all listeners except the nodes' metrics. By default, the chart generates a CA and certificates.
  enabled: auto
  # Additional host names and IP addresses for the certificates.
  extraHosts: []
  # The validity of generated certificates. An upgrade in the last third of this time renews them.
  days: 730
  certManager:
    enabled: false
    # An issuer that provides ca.crt, such as {name: my-ca, kind: ClusterIssuer}. Empty creates a self-signed CA.
    issuerRef: {}
  # Your own secrets for the nodes and the services, with the keys ca.crt, tls.crt and tls.key.
  # tls-combined.pem (key and chain) can replace the last two.
  existingSecret: ""
  existingServicesSecret: ""

auth:
  # Requires SCRAM and enables ACLs. The chart creates the super user admin.
  enabled: auto
  # Your own secret, with the keys admin-password and node-password, and NAME-password for each enabled service.
  # Passwords other than admin-password must not contain quotes or backslashes.
  existingSecret: ""
  # Additional super users.
  superUsers: []

external:
  # None, NodePort or LoadBalancer. Each node gets a service, and one more service is for bootstrapping.
  type: None
  # The port of the bootstrap service. Node N uses this port plus 1 plus N.
  nodePort: 30092
  # The port of load balancers.
  port: 9094
  # By default, a node advertises the address of its load balancer or of its Kubernetes node.
  # With hosts, node N advertises hosts[N]. With domain, it advertises POD.DOMAIN.
  hosts: []
  domain: ""
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  # Local preserves the clients' addresses. Empty means Cluster.
  externalTrafficPolicy: ""
  # The annotations, loadBalancerIP, port and nodePort of the bootstrap service.
  bootstrap: {}
  # The same values for each node's service, in the order of the IDs, and advertisedPort for a node behind a proxy.
  nodes: []
  # A separate certificate for external clients. It requires tls.enabled.
  tls:
    # A secret with the keys tls.crt and tls.key.
    existingSecret: ""
    # Or an issuer of cert-manager, which signs hosts, *.DOMAIN and extraHosts, such as the bootstrap name.
    issuerRef: {}
    extraHosts: []
  # Allows external access without auth.enabled.
  allowUnauthenticated: false

metrics:
  # Your own secret with the key token, which scrapes must send. Use at least 16 random characters.
  # With auth.enabled and without auth.existingSecret, the chart generates a token.
  existingSecret: ""
  # These objects require the Prometheus operator.
  podMonitor:
    enabled: false
    interval: 30s
  # The alerts of docs/reference/alerts.md. They require podMonitor.
  rules:
    enabled: false
  # The labels by which your Prometheus selects monitors and rules.
  labels: {}

# Besides enabled, each service accepts replicas, config (its properties), resources, podLabels, podAnnotations,
# and the values that the last block of this file sets for the nodes.
services:
  registry: {enabled: false}
  connect: {enabled: false}
  console: {enabled: false}
  sql: {enabled: false}
  rest: {enabled: false}
  balancer: {enabled: false}
  # Requires config."source.bootstrap.servers".
  mirror: {enabled: false}

# These values apply to all pods. On OpenShift, set the IDs to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise the kubelet visits every log segment before each start.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
podAnnotations: {}
podLabels: {}
priorityClassName: ""

# These values apply to the nodes.
# An existing service account. Empty creates an account with serviceAccountAnnotations.
serviceAccountName: ""
serviceAccountAnnotations: {}
# Mounts the account's token even if neither the chart nor Vault needs it.
mountServiceAccountToken: false
nodeSelector: {}
tolerations: []
affinity: {}
env: []
volumes: []
volumeMounts: []
