{{- define "seatgrid.labels" -}}
app.kubernetes.io/name: seatgrid
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* Takes the root context and a component. */}}
{{- define "seatgrid.selector" -}}
app.kubernetes.io/name: seatgrid
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The DNS name of a node. Takes the root context and the node id, which is the pod's ordinal. */}}
{{- define "seatgrid.host" -}}
{{- $release := (first .).Release -}}
{{ $release.Name }}-node-{{ last . }}.{{ $release.Name }}-node.{{ $release.Namespace }}.svc.{{ (first .).Values.cluster.domain }}
{{- end }}

{{- define "seatgrid.nodeIds" -}}
{{- $first := int .Values.node.firstId -}}
{{ untilStep $first (add $first .Values.node.replicas | int) 1 | join " " }}
{{- end }}

{{- define "seatgrid.endpoints" -}}
{{- $urls := list -}}
{{- range include "seatgrid.nodeIds" . | splitList " " -}}
{{- $host := include "seatgrid.host" (list $ .) -}}
{{- $urls = append $urls (printf "%s://%s:7001" (ternary "https" "http" $.Values.tls.enabled) $host) -}}
{{- end -}}
{{ join "," $urls }}
{{- end }}

{{- define "seatgrid.edgeSecret" -}}
{{ .Values.edge.secret | default (printf "%s-edge" .Release.Name) }}
{{- end }}

{{/* Settings of every pod. Takes the root context, the component's values, and optionally the
seconds that its preStop hook may take. */}}
{{- define "seatgrid.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
terminationGracePeriodSeconds: {{ add 45 (slice . 2 | first | default 0) }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson (first .).Values.image.pullSecrets }}
nodeSelector: {{ toJson (index . 1).nodeSelector }}
tolerations: {{ toJson (index . 1).tolerations }}
{{- end }}

{{- define "seatgrid.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The sections that nodes and edges share. */}}
{{- define "seatgrid.sharedConfig" -}}
[cluster]
id = "{{ .Release.Name }}.{{ .Release.Namespace }}"
shards = {{ int .Values.cluster.shards }}
{{- range include "seatgrid.nodeIds" . | splitList " " }}
{{- $host := include "seatgrid.host" (list $ .) }}

[[cluster.nodes]]
id = {{ . }}
client = "{{ $host }}:7001"
peer = "{{ $host }}:7101"
admin = "0.0.0.0:7201"
client_listen = "0.0.0.0:7001"
peer_listen = "0.0.0.0:7101"
{{- end }}

[telemetry]
log_format = "json"
{{- with .Values.tracing.endpoint }}

[tracing]
endpoint = {{ quote . }}
sample_ratio = {{ $.Values.tracing.sampleRatio }}
{{- end }}
{{- end }}

{{- define "seatgrid.nodeConfig" -}}
{{ include "seatgrid.sharedConfig" . }}

[membership]
replication_factor = {{ int .Values.cluster.replicationFactor }}
{{- if .Values.tls.enabled }}

[tls]
ca_file = "/etc/seatgrid/tls/ca.crt"
cert_file = "/etc/seatgrid/tls/node-{id}.crt"
key_file = "/etc/seatgrid/tls/node-{id}.key"
{{- if .Values.tls.auth }}

[auth]
enabled = true
{{- end }}
{{- end }}

{{ .Values.node.extraConfig }}
{{- end }}

{{- define "seatgrid.publicUrl" -}}
{{- $edge := .Values.edge -}}
{{- if $edge.publicUrl -}}
{{ $edge.publicUrl }}
{{- else if and $edge.ingress.host (not (regexMatch `(?m)^\s*public_url\s*=` $edge.extraConfig)) -}}
{{- if hasPrefix "*" $edge.ingress.host }}
{{- fail "set edge.publicUrl: links in e-mails cannot use the wildcard in edge.ingress.host" }}
{{- end -}}
{{- if not $edge.ingress.tlsSecret }}
{{- fail "set edge.ingress.tlsSecret, or an https:// edge.publicUrl if TLS ends before the ingress" }}
{{- end -}}
https://{{ $edge.ingress.host }}
{{- end -}}
{{- end }}

{{- define "seatgrid.edgeConfig" -}}
{{ include "seatgrid.sharedConfig" . }}

[edge]
listen = "0.0.0.0:8080"
{{- if and (or .Values.edge.ingress.host .Values.edge.publicUrl) (not .Values.edge.trustedProxies) }}
{{- fail "set edge.trustedProxies to the addresses of the ingress controller or load balancer; otherwise all buyers would share one rate limit" }}
{{- end }}
http.trusted_proxies = {{ toJson .Values.edge.trustedProxies }}
{{- $insecure := .Values.edge.insecureHosts }}
{{- if not .Values.tls.enabled }}
{{- range include "seatgrid.nodeIds" . | splitList " " }}
{{- $insecure = append $insecure (include "seatgrid.host" (list $ .)) }}
{{- end }}
{{- end }}
{{- with .Values.tracing.endpoint }}
{{- $collector := (urlParse .).hostname }}
{{- if not (has $collector (concat $insecure (list "localhost" "127.0.0.1" "::1"))) }}
{{- fail (printf "traces are not encrypted; to send those of the edges to tracing.endpoint, list %s in edge.insecureHosts" $collector) }}
{{- end }}
{{- end }}
{{- with $insecure }}
insecure_hosts = {{ toJson . }}
{{- end }}
{{- with .Values.edge.idleTimeoutMs }}
http.idle_timeout_ms = {{ int . }}
{{- end }}
{{- with .Values.edge.databasePoolSize }}
database.max_connections = {{ int . }}
{{- end }}
{{- with include "seatgrid.publicUrl" . }}
public_url = {{ quote . }}
{{- end }}
{{ .Values.edge.extraConfig }}
{{- end }}
