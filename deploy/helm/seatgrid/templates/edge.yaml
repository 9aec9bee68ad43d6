{{- if .Values.edge.enabled }}
{{- $name := printf "%s-edge" .Release.Name }}
{{- $selector := include "seatgrid.selector" (list . "edge") }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
data:
  cluster.toml: |
    {{- include "seatgrid.edgeConfig" . | trim | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
spec:
  selector: {{- $selector | nindent 4 }}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $selector | nindent 6 }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}}
  minReplicas: {{ int .Values.edge.autoscaling.minReplicas }}
  maxReplicas: {{ int .Values.edge.autoscaling.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: {{ int .Values.edge.autoscaling.targetCpuPercent }}
    {{- if not (kindIs "invalid" .Values.edge.autoscaling.targetJobsPerReplica) }}
    {{- $jobs := int .Values.edge.autoscaling.targetJobsPerReplica }}
    {{- $job := printf "seatgrid-edge-%s-%s" .Release.Namespace .Release.Name }}
    {{- if lt $jobs 1 }}
    {{- fail "edge.autoscaling.targetJobsPerReplica must be a number of at least 1" }}
    {{- else if gt (len $job) 63 }}
    {{- fail "edge.autoscaling.targetJobsPerReplica needs a namespace and a release name of at most 48 characters together" }}
    {{- end }}
    # Every edge reports the whole backlog, so a Pods metric would not fall as replicas are added.
    - type: External
      external:
        metric:
          name: seatgrid_edge_job_backlog
          selector:
            matchLabels: {job: {{ $job }}}
        target:
          type: AverageValue
          averageValue: {{ quote $jobs }}
    {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
      annotations:
        checksum/config: {{ include "seatgrid.edgeConfig" . | sha256sum }}
    spec:
      {{- include "seatgrid.pod" (list . .Values.edge) | nindent 6 }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- $selector | nindent 14 }}
      containers:
        - name: edge
          {{- include "seatgrid.container" . | nindent 10 }}
          args: [edge]
          env:
            - {name: SEATGRID_CONFIG, value: /etc/seatgrid/config/cluster.toml}
            - {name: SEATGRID_ENDPOINTS, value: {{ include "seatgrid.endpoints" . | quote }}}
            - name: SEATGRID_EDGE__DATABASE_URL
              valueFrom:
                secretKeyRef: {name: {{ include "seatgrid.edgeSecret" . }}, key: database-url}
            - name: SEATGRID_EDGE__HTTP__METRICS_TOKEN
              valueFrom:
                secretKeyRef: {name: {{ include "seatgrid.edgeSecret" . }}, key: metrics-token}
            - name: SEATGRID_EDGE__ENCRYPTION__KEYS
              valueFrom:
                secretKeyRef: {name: {{ include "seatgrid.edgeSecret" . }}, key: encryption-keys}
            {{- if .Values.tls.enabled }}
            {{- include "seatgrid.tlsEnv" "edge" | nindent 12 }}
            {{- end }}
            {{- range .Values.edge.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8080}
          # This path also answers during database migrations, however long they take.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          # Keeps the listener open until the service has dropped this pod.
          lifecycle:
            preStop:
              sleep: {seconds: 5}
          resources: {{ toJson .Values.edge.resources }}
          volumeMounts:
            - {name: config, mountPath: /etc/seatgrid/config, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/seatgrid/tls, readOnly: true}
            {{- end }}
            {{- range .Values.edge.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- if .Values.tls.enabled }}
        {{- include "seatgrid.tlsVolume" (list . "edge") | nindent 8 }}
        {{- end }}
        {{- range .Values.edge.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
{{- with .Values.edge.ingress }}
{{- if .host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" $ | nindent 4 }}
  annotations: {{ toJson .annotations }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecret }}
  tls:
    - {hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecret }}}
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ $name }}
                port: {name: http}
{{- end }}
{{- end }}
{{- end }}
