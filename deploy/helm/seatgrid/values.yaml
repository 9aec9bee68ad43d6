image:
  # Build deploy/Dockerfile and push it to your registry.
  repository: seatgrid
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

cluster:
  # Fixed when the cluster is created.
  shards: 8
  replicationFactor: 3
  # The DNS suffix of the Kubernetes cluster.
  domain: cluster.local

tls:
  enabled: true
  # Require a certificate or a token for each call. Needs TLS.
  auth: true
  # Required if `enabled` or `auth` is false. Any pod that reaches a node can then read and change
  # everything.
  allowUnauthenticated: false
  # Existing secrets. Each has ca.crt, and NAME.crt and NAME.key for the names below.
  # node-1, node-2 and so on. Default: RELEASE-node-tls.
  nodeSecret: ""
  # edge. Default: RELEASE-edge-tls.
  edgeSecret: ""
  # monitor, for the PodMonitor. Default: RELEASE-monitor-tls.
  monitorSecret: ""
  # backup, with the role backup. Default: RELEASE-backup-tls.
  backupSecret: ""
  certManager:
    # With an issuer, such as {name: seatgrid-ca}, cert-manager creates and renews all certificates,
    # and the secrets above are not used. The issuer must be a private CA for this cluster alone.
    issuerRef: {}
    duration: 2160h

node:
  # Nodes have consecutive ids. See docs/cluster/install.md before changing these in a running
  # cluster.
  replicas: 3
  firstId: 1
  # After a restarted node has caught up, an update waits this long before it stops the next one.
  # Needs Kubernetes 1.34. Earlier versions ignore it for this StatefulSet.
  minReadySeconds: 30
  # A pod that is told to stop first waits up to this long for `seatgrid member ok-to-stop` to
  # reserve its stop. With 0, or a replication factor below 3, it stops at once.
  okToStopSeconds: 300
  # `helm upgrade` refuses to restart the nodes while one is down, unless its id is listed here.
  # Sales can then stop until the upgrade has reached that node.
  acceptDown: []
  # `helm upgrade` cannot change these, because a StatefulSet's claim template is immutable. See
  # "Larger volumes" in docs/cluster/install.md.
  storage:
    size: 20Gi
    # Default: the cluster's default class. fsync latency determines the latency of holds.
    className: ""
  # The memory settings of a node fit this limit. A CPU limit would delay heartbeats.
  resources:
    requests: {cpu: "2", memory: 4Gi}
    limits: {memory: 4Gi}
  # Never put two nodes on one machine.
  antiAffinity: true
  nodeSelector: {}
  tolerations: []
  env: []
  # Further entries of the pod's volumes and the container's volumeMounts.
  extraVolumes: []
  extraVolumeMounts: []
  # Further sections of cluster.toml, such as [raft] or [retention].
  extraConfig: ""

edge:
  enabled: true
  # An existing secret with the keys database-url (PostgreSQL), encryption-keys and metrics-token.
  # Default: RELEASE-edge.
  secret: ""
  # The https:// address at which buyers reach the shop. Default: the ingress's host.
  publicUrl: ""
  # The addresses or ranges of the ingress controller, whose X-Forwarded-For is used for rate
  # limits. Required with ingress.host or publicUrl.
  trustedProxies: []
  # Hosts that the edges may reach without verified TLS, such as a collector of traces.
  insecureHosts: []
  # Database connections of each replica, at least 4. Default: 16.
  databasePoolSize: null
  # Must exceed the time for which the proxy keeps idle connections. Default: 75000.
  idleTimeoutMs: null
  autoscaling:
    minReplicas: 2
    # PostgreSQL must accept databasePoolSize connections for each, and for two more in an update.
    maxReplicas: 6
    targetCpuPercent: 70
    # Also scales by the jobs that are due and not running. It needs a metrics adapter; see "Scaling
    # edges" in docs/cluster/install.md. Default: by CPU only.
    targetJobsPerReplica: null
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  # SEATGRID_EDGE__* variables, for example Stripe's keys from a secret.
  env: []
  # Tickets use the fonts that are mounted below /usr/local/share/fonts; see
  # docs/selling/tickets.md.
  extraVolumes: []
  extraVolumeMounts: []
  # Further keys of the [edge] section. The edges need payments.provider or gateway_only here, and
  # [edge.email] unless the provider is the sandbox.
  extraConfig: ""
  ingress:
    # No ingress is created without a host.
    host: ""
    className: ""
    # A timetable upload has up to 32 MiB and takes up to 120 s. These are for ingress-nginx and the
    # F5 NGINX controller, whose defaults are 1 MiB and 60 s.
    annotations:
      nginx.ingress.kubernetes.io/proxy-body-size: 32m
      nginx.ingress.kubernetes.io/proxy-read-timeout: "130"
      nginx.org/client-max-body-size: 32m
      nginx.org/proxy-read-timeout: 130s
    tlsSecret: ""

backup:
  # s3://BUCKET/PREFIX, or a directory below /var/lib/seatgrid/backups with existingClaim. Nothing is
  # backed up without it. The chart deletes nothing; see `seatgrid backup prune`.
  destination: ""
  # In UTC. The alerts expect a backup every day.
  schedule: "30 2 * * *"
  # A backup that takes longer is stopped, so that it cannot block the next one.
  timeoutSeconds: 21600
  # Also archive the log continuously, for point-in-time restores.
  archiver: true
  # A volume claim. With the archiver, two pods mount it, so it needs ReadWriteMany.
  existingClaim: ""
  # An existing secret with variables such as AWS_ACCESS_KEY_ID.
  envSecret: ""
  # An existing secret with backup.key from `seatgrid backup keygen`, to encrypt with.
  keySecret: ""
  # An existing service account, for web identity.
  serviceAccountName: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
  nodeSelector: {}
  tolerations: []
  env: []
  extraVolumes: []
  extraVolumeMounts: []

tracing:
  # An OTLP/gRPC collector, such as http://otel-collector:4317. Traces are not encrypted, so its
  # host must be in edge.insecureHosts.
  endpoint: ""
  sampleRatio: 0.01

monitoring:
  # These two need the Prometheus Operator. The rules cover all Seatgrid releases that a Prometheus
  # scrapes, so enable them in one.
  podMonitors: false
  rules: false
  # The URL at which you publish docs/OPERATIONS.md.
  runbookUrl: docs/OPERATIONS.md
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard: false
  # Labels by which Prometheus selects monitors and rules.
  labels: {}
