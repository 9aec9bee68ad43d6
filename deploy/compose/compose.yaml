# Three nodes, the shop, PostgreSQL and monitoring on one machine, for evaluation and staging. The
# nodes need TLS and a credential, and publish no port; the other ports are on loopback only.
name: seatgrid

x-seatgrid: &seatgrid
  image: seatgrid:0.6.0
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 45s
  configs:
    - {source: cluster, target: /etc/seatgrid/cluster.toml}

x-environment: &environment
  SEATGRID_CONFIG: /etc/seatgrid/cluster.toml
  SEATGRID_ENDPOINTS: https://node-1:7001,https://node-2:7001,https://node-3:7001
  SEATGRID_TLS_CA: /etc/seatgrid/certs/ca.crt

x-node: &node
  <<: *seatgrid
  environment: *environment
  mem_limit: 2g
  depends_on:
    certs: {condition: service_completed_successfully}
  healthcheck:
    test:
      [CMD, curl, -fsS, --cacert, /etc/seatgrid/certs/ca.crt, "https://127.0.0.1:7201/readyz/node"]
    interval: 5s
    start_period: 2m

services:
  # Creates the certificates, and renews them at each `docker compose up`.
  certs:
    <<: *seatgrid
    restart: "no"
    # It gives each file to the user of its container.
    user: root
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    network_mode: none
    working_dir: /mnt
    entrypoint: [sh, /etc/seatgrid/issue-certs.sh]
    configs:
      - {source: issue-certs, target: /etc/seatgrid/issue-certs.sh}
    environment:
      METRICS_TOKEN: ${METRICS_TOKEN:?set it in .env}
    volumes:
      - certs-ca:/mnt/ca
      - certs-node-1:/mnt/node-1
      - certs-node-2:/mnt/node-2
      - certs-node-3:/mnt/node-3
      - certs-edge:/mnt/edge
      - certs-admin:/mnt/admin
      - certs-monitor:/mnt/monitor

  node-1:
    <<: *node
    build: {context: ../.., dockerfile: deploy/Dockerfile}
    command: [node, --id=1, --data-dir=/var/lib/seatgrid/data]
    volumes: ["node-1:/var/lib/seatgrid", "certs-node-1:/etc/seatgrid/certs:ro"]
  node-2:
    <<: *node
    command: [node, --id=2, --data-dir=/var/lib/seatgrid/data]
    volumes: ["node-2:/var/lib/seatgrid", "certs-node-2:/etc/seatgrid/certs:ro"]
  node-3:
    <<: *node
    command: [node, --id=3, --data-dir=/var/lib/seatgrid/data]
    volumes: ["node-3:/var/lib/seatgrid", "certs-node-3:/etc/seatgrid/certs:ro"]

  edge:
    <<: *seatgrid
    command: [edge]
    environment:
      <<: *environment
      SEATGRID_EDGE__DATABASE_URL: postgres://seatgrid:${POSTGRES_PASSWORD:?}@postgres/seatgrid
      SEATGRID_EDGE__ENCRYPTION__KEYS: ${ENCRYPTION_KEY:?set it in .env to 64 hexadecimal digits}
      SEATGRID_EDGE__HTTP__METRICS_TOKEN: ${METRICS_TOKEN:?}
      SEATGRID_TLS_CERT: /etc/seatgrid/certs/edge.crt
    volumes: ["certs-edge:/etc/seatgrid/certs:ro"]
    ports: ["127.0.0.1:8080:8080"]
    healthcheck:
      test: [CMD, curl, -fsS, "http://127.0.0.1:8080/readyz"]
      interval: 5s
    depends_on:
      node-1: {condition: service_healthy}
      node-2: {condition: service_healthy}
      node-3: {condition: service_healthy}
      postgres: {condition: service_healthy}

  # For operator commands: docker compose run --rm admin cluster status
  admin:
    <<: *seatgrid
    profiles: [tools]
    restart: "no"
    environment:
      <<: *environment
      SEATGRID_TLS_CERT: /etc/seatgrid/certs/admin.crt
    volumes: ["certs-admin:/etc/seatgrid/certs:ro"]

  postgres:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_USER: seatgrid
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set it in .env to letters and digits}
    volumes: ["postgres:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1, --username=seatgrid]
      interval: 5s

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../monitoring/alerts.yml:/etc/prometheus/alerts.yml:ro
      - certs-monitor:/etc/prometheus/certs:ro
      - prometheus:/prometheus
    depends_on:
      certs: {condition: service_completed_successfully}

  jaeger:
    image: jaegertracing/all-in-one:1.72.0
    restart: unless-stopped
    environment:
      COLLECTOR_OTLP_GRPC_HOST_PORT: 0.0.0.0:4317
      MEMORY_MAX_TRACES: "20000"
    ports: ["127.0.0.1:16686:16686"]

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:?set it in .env}
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/seatgrid.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana/datasources.yml:/etc/grafana/provisioning/datasources/seatgrid.yml:ro
      - ./grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/seatgrid.yml:ro
      - ../monitoring/dashboard.json:/etc/grafana/dashboards/seatgrid.json:ro
      - grafana:/var/lib/grafana

configs:
  cluster: {file: ./cluster.toml}
  issue-certs: {file: ./issue-certs.sh}

volumes:
  certs-ca:
  certs-node-1:
  certs-node-2:
  certs-node-3:
  certs-edge:
  certs-admin:
  certs-monitor:
  node-1:
  node-2:
  node-3:
  postgres:
  prometheus:
  grafana:
