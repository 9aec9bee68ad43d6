{{- $name := printf "%s-node" .Release.Name }}
{{- $selector := include "seatgrid.selector" (list . "node") }}
{{- $pod := include "seatgrid.nodePod" . | trim }}
{{- if lt (int .Values.node.replicas) (int .Values.cluster.replicationFactor) }}
{{- fail "node.replicas must be at least cluster.replicationFactor" }}
{{- end }}
{{- if not (or (and .Values.tls.enabled .Values.tls.auth) .Values.tls.allowUnauthenticated) }}
{{- fail "without tls.enabled and tls.auth, any pod can read and change everything; turn both on, or set tls.allowUnauthenticated=true" }}
{{- end }}
{{- include "seatgrid.checkUpgrade" (list . (sha256sum $pod)) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
data:
  cluster.toml: |
    {{- include "seatgrid.nodeConfig" . | trim | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find each other to become ready.
  publishNotReadyAddresses: true
  selector: {{- $selector | nindent 4 }}
  ports:
    - {name: grpc, port: 7001}
    - {name: peer, port: 7101}
    - {name: admin, port: 7201}
---
# For plain gRPC clients: any ready node forwards a call to its leader.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
spec:
  selector: {{- $selector | nindent 4 }}
  ports:
    - {name: grpc, port: 7001}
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
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
  annotations:
    checksum/pod: {{ sha256sum $pod | quote }}
spec:
  serviceName: {{ $name }}
  replicas: {{ int .Values.node.replicas }}
  # The ordinal is the node id.
  ordinals: {start: {{ int .Values.node.firstId }}}
  # No node of a new cluster is ready before all are running. Updates still replace one at a time.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.node.minReadySeconds }}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template: {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.node.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.node.storage.size }}}
