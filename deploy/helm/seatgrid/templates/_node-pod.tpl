{{/* The pod template of the nodes. */}}
{{- define "seatgrid.nodePod" }}
{{- $name := printf "%s-node" .Release.Name }}
{{- $selector := include "seatgrid.selector" (list . "node") }}
{{- $scheme := ternary "HTTPS" "HTTP" .Values.tls.enabled }}
{{- /* With fewer than three replicas, no node is ever ok to stop. */}}
{{- $stopWait := ge (int .Values.cluster.replicationFactor) 3 | ternary (int .Values.node.okToStopSeconds) 0 }}
{{- $isOpen := not (and .Values.tls.enabled .Values.tls.auth) }}
metadata:
  labels: {{- $selector | nindent 4 }}
  annotations:
    checksum/config: {{ include "seatgrid.nodeConfig" . | sha256sum }}
spec:
  {{- include "seatgrid.pod" (list . .Values.node $stopWait) | nindent 2 }}
  {{- if .Values.node.antiAffinity }}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- $selector | nindent 14 }}
  {{- end }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- $selector | nindent 10 }}
  containers:
    - name: node
      {{- include "seatgrid.container" . | nindent 6 }}
      args: [node, "--id=$(NODE_ID)", --data-dir=/var/lib/seatgrid/data]
      env:
        - name: NODE_ID
          valueFrom:
            fieldRef:
              fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
        - {name: SEATGRID_CONFIG, value: /etc/seatgrid/config/cluster.toml}
        # A pod that is added by raising node.replicas becomes a member, and so ready.
        - {name: SEATGRID_AUTO_JOIN, value: "true"}
        {{- if $isOpen }}
        - {name: SEATGRID_ALLOW_UNAUTHENTICATED, value: "true"}
        {{- end }}
        {{- range .Values.node.env }}
        - {{ toJson . }}
        {{- end }}
      ports:
        - {name: grpc, containerPort: 7001}
        - {name: peer, containerPort: 7101}
        - {name: admin, containerPort: 7201}
      # Allows ten minutes for replaying the log. After a failed probe, the kubelet also runs the
      # preStop hook, and a hung node ignores SIGTERM. Neither may take the pod's grace period.
      startupProbe:
        httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
        periodSeconds: 2
        failureThreshold: 300
        terminationGracePeriodSeconds: 10
      livenessProbe:
        httpGet: {path: /healthz, port: admin, scheme: {{ $scheme }}}
        timeoutSeconds: 5
        failureThreshold: 6
        terminationGracePeriodSeconds: 10
      # An update or eviction stops the next node only after this one has caught up. As a startup
      # probe, this path would restart nodes that are waiting for a quorum.
      readinessProbe:
        httpGet: {path: /readyz/caught-up, port: admin, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 2
      {{- if $stopWait }}
      # Kubernetes stops the node when this hook ends, whatever its answer.
      lifecycle:
        preStop:
          exec:
            command:
              - sh
              - -c
              - >-
                exec seatgrid member ok-to-stop "$NODE_ID" --reserve --or-hung --wait={{ $stopWait }}s
                --endpoints={{ include "seatgrid.endpoints" . }}
                {{- if .Values.tls.enabled }}
                --tls-ca=/etc/seatgrid/tls/ca.crt --tls-cert="/etc/seatgrid/tls/node-$NODE_ID.crt"
                {{- end }}
      {{- end }}
      resources: {{ toJson .Values.node.resources }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/seatgrid}
        - {name: config, mountPath: /etc/seatgrid/config, readOnly: true}
        {{- if .Values.tls.enabled }}
        - {name: tls, mountPath: /etc/seatgrid/tls, readOnly: true}
        {{- end }}
        {{- range .Values.node.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
  volumes:
    - name: config
      configMap: {name: {{ $name }}}
    {{- if .Values.tls.enabled }}
    {{- include "seatgrid.tlsVolume" (list . "node") | nindent 4 }}
    {{- end }}
    {{- range .Values.node.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
{{- end }}
