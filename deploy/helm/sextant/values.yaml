# See docs/operations/kubernetes.md. Each `config` holds keys of the role's configuration file (docs/reference/configuration.md).

image:
  # Required. Build the image from deploy/Containerfile and push it to your registry.
  repository: ""
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Required. Three values of the node label `zoneLabel`. Their positions are Sextant's zone numbers, so never reorder them.
zones: []
zoneLabel: topology.kubernetes.io/zone

# Required. The IPv4 networks from which pods get their addresses. Engines trust routers in them to report the addresses of clients.
podNetworks: []

superuser:
  # Required. A Secret whose key `password` is the password of the role postgres.
  secret: ""

tls:
  # Required. A Secret with ca.crt, tls.crt and tls.key, for mutual TLS between the processes.
  clusterSecret: ""
  # A Secret with tls.crt and tls.key, which routers and engines present to SQL clients. Without it, clients cannot use TLS.
  clientSecret: ""
  # The key of clientSecret that holds its certificate authority, with which routers accept engines during a renewal.
  # The default is ca.crt if Helm finds that key in the cluster, which `helm template` cannot.
  clientCaKey: ""

# A Secret whose key `token` gives other hosts access to the consoles and the controller's API.
httpTokenSecret: ""

# The archive for backups and branches. Set either `url` or `claim`. The controller needs one of them.
archive:
  # An s3://, gs:// or az:// URL.
  url: ""
  # An existing PersistentVolumeClaim that all nodes can mount at once (ReadWriteMany).
  claim: ""
  # A Secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID.
  credentialsSecret: ""
  # A Secret whose key `key` encrypts the archive of encrypted volumes.
  keySecret: ""

meta:
  # The member ID in each zone. A member that loses its volume needs an ID that was never used.
  ids: [1, 2, 3]
  # To raise a size later, see docs/operations/kubernetes.md: Kubernetes refuses to change it in place.
  size: 2Gi
  storageClass: ""
  config: {}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  nodeSelector: {}
  tolerations: []

segment:
  # Storage nodes in each zone. Two hold the copies of a protection group, and a third can replace one of them.
  perZone: 3
  # How many storage nodes may be evicted at once. With 2, one more failure stops commits.
  maxUnavailable: 1
  # To raise it later, see docs/operations/kubernetes.md.
  size: 100Gi
  storageClass: ""
  # A Secret whose key `key` encrypts new data directories.
  encryptionKeySecret: ""
  # Replaces the pod's seccomp profile, for example with one that allows io_uring.
  seccompProfile: {}
  config:
    # Keep the sum of these well below the memory request. Without a limit, their defaults follow the size of the node.
    memory_bytes: 1073741824
    page_cache_bytes: 268435456
  resources:
    requests: {cpu: 500m, memory: 2Gi}
  nodeSelector: {}
  tolerations: []

# The engines of the volume `main`. One is the writer, and the others are read replicas.
engine:
  replicas: 3
  # The contents of pg_hba.conf, for these engines and those of branches.
  hba: ""
  # The contents of pg_ident.conf, which has the user name maps of those rules.
  ident: ""
  # The files that those rules name, such as a key set or a certificate authority, by names that end in .json, .jwks, .pem or .crt:
  # --set-file 'engine.hbaFiles.keys\.json=keys.json'
  hbaFiles: {}
  # Replaces the three values above if the rules contain a password: a Secret with the key pg_hba.conf, and a key for each other file.
  hbaSecret: ""
  config:
    cache_bytes: 2147483648
  resources:
    requests: {cpu: "1", memory: 4Gi}
    limits: {memory: 4Gi}
  nodeSelector: {}
  tolerations: []

# The engines that the controller starts for branches.
branchEngine:
  config: {}
  # How long a pod stays on a node that has failed, before its endpoint starts elsewhere. Kubernetes's default is 300.
  lostNodeSeconds: 10
  # The controller raises these for an endpoint whose size needs more.
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

router:
  replicas: 3
  service:
    type: ClusterIP
    annotations: {}
  # SQL over HTTP and WebSocket. It needs tls.clientSecret or behindProxy, and up to 256 MiB more memory (config.web_memory_bytes).
  web:
    enabled: false
    # The port of the Service. @neondatabase/serverless uses 443 by default.
    servicePort: 443
    # The origins of the pages that may connect from a browser, such as https://app.example.com, or "*".
    origins: []
    # A proxy terminates TLS, and sets X-Forwarded-For and X-Forwarded-Proto. The port is then in the internal Service NAME-web.
    behindProxy: false
    # The peers that the NetworkPolicy admits to the port; by default all. With behindProxy, it must select the proxy.
    from: []
  config:
    # A client of an idle branch waits while its pod is scheduled and started.
    hold_ms: 60000
  resources:
    requests: {cpu: 250m, memory: 128Mi}
  nodeSelector: {}
  tolerations: []

controller:
  enabled: true
  replicas: 1
  config: {}
  resources:
    requests: {cpu: 50m, memory: 128Mi}
  nodeSelector: {}
  tolerations: []

ports:
  meta: 5451
  segment: 5471
  engine: 5432
  write: 6432
  read: 6433
  # The port of the pods for router.web.
  web: 6435
  # /health and /metrics of every process, and the consoles.
  http: 8080

networkPolicy:
  # Lets only this release's pods reach metadata processes, storage nodes and the SQL ports of engines.
  enabled: true

# These objects need the Prometheus Operator.
monitoring:
  podMonitor: false
  interval: 5s
  # Labels by which your Prometheus selects PodMonitors and PrometheusRules.
  labels: {}
  # Each entry is the text of a rule file and becomes a PrometheusRule:
  # --set-file monitoring.rules.alerts=dashboards/prometheus/alerts.yml
  rules: {}

podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
