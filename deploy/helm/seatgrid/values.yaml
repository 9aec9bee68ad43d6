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
  # Existing secrets. Each has ca.crt, and NAME.crt and NAME.key for the names below.
  # node-1, node-2 and so on. Default: RELEASE-node-tls.
  nodeSecret: ""
  # edge. Default: RELEASE-edge-tls.
  edgeSecret: ""
  # monitor, for the PodMonitor. Default: RELEASE-monitor-tls.
  monitorSecret: ""

node:
  # Nodes have consecutive ids. See docs/INSTALL.md before changing these in a running cluster.
  replicas: 3
  firstId: 1
  # Time for a restarted node to catch up before an update stops the next one.
  minReadySeconds: 30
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
  # Further sections of cluster.toml, such as [raft] or [retention].
  extraConfig: ""

edge:
  enabled: true
  # An existing secret with the keys database-url (PostgreSQL) and metrics-token. Default:
  # RELEASE-edge.
  secret: ""
  publicUrl: ""
  # The ingress controller's address ranges, whose X-Forwarded-For is used for rate limits.
  trustedProxies: []
  autoscaling:
    minReplicas: 2
    # Each replica opens up to 16 database connections.
    maxReplicas: 6
    targetCpuPercent: 70
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 1Gi}
  nodeSelector: {}
  tolerations: []
  # SEATGRID_EDGE__* variables, for example Stripe's keys from a secret.
  env: []
  # Further keys of the [edge] section, such as payments.provider = "stripe".
  extraConfig: ""
  ingress:
    # No ingress is created without a host.
    host: ""
    className: ""
    annotations: {}
    tlsSecret: ""

tracing:
  # An OTLP/gRPC collector, such as http://otel-collector:4317.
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
