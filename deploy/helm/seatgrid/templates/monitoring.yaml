{{- $labels := merge (include "seatgrid.labels" . | fromYaml) .Values.monitoring.labels }}
{{- $suffix := printf "%s-%s" .Release.Namespace .Release.Name }}
{{- if .Values.monitoring.podMonitors }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}-node
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "seatgrid.selector" (list . "node") | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      interval: 15s
      relabelings:
        - {targetLabel: job, replacement: seatgrid-node-{{ $suffix }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      {{- if .Values.tls.enabled }}
      {{- $secret := .Values.tls.monitorSecret | default (printf "%s-monitor-tls" .Release.Name) }}
      {{- $file := "monitor" }}
      {{- if (.Values.tls.certManager).issuerRef }}
      {{- $secret = printf "%s-monitor-cert" .Release.Name }}
      {{- $file = "tls" }}
      {{- end }}
      scheme: https
      tlsConfig:
        # Pods are scraped by address, so verify the service's name, which every node has.
        serverName: {{ .Release.Name }}.{{ .Release.Namespace }}.svc.{{ .Values.cluster.domain }}
        ca:
          secret: {name: {{ $secret }}, key: ca.crt}
        cert:
          secret: {name: {{ $secret }}, key: {{ $file }}.crt}
        keySecret: {name: {{ $secret }}, key: {{ $file }}.key}
      {{- end }}
{{- if .Values.edge.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}-edge
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "seatgrid.selector" (list . "edge") | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      relabelings:
        - {targetLabel: job, replacement: seatgrid-edge-{{ $suffix }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      authorization:
        credentials: {name: {{ include "seatgrid.edgeSecret" . }}, key: metrics-token}
{{- end }}
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{ toJson $labels }}
spec:
  {{- .Files.Get "files/alerts.yml" | replace "docs/OPERATIONS.md" .Values.monitoring.runbookUrl | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-dashboard
  labels: {{ toJson (merge (dict "grafana_dashboard" "1") $labels) }}
data:
  seatgrid.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
