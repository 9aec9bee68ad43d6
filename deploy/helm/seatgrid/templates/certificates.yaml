{{- if and .Values.tls.enabled (.Values.tls.certManager).issuerRef }}
{{- $service := printf "%s.%s.svc.%s" .Release.Name .Release.Namespace .Values.cluster.domain }}
{{- $uris := dict }}
{{- range include "seatgrid.nodeIds" . | splitList " " }}
{{- $_ := set $uris (print "node-" .) (list (print "urn:seatgrid:node:" .)) }}
{{- end }}
{{- if .Values.edge.enabled }}
{{- $_ := set $uris "edge" (list "urn:seatgrid:role:booking" "urn:seatgrid:role:inventory-admin") }}
{{- end }}
{{- if .Values.monitoring.podMonitors }}
{{- $_ := set $uris "monitor" (list "urn:seatgrid:role:read-only" "urn:seatgrid-only:monitor") }}
{{- end }}
{{- if (.Values.backup).destination }}
{{- $_ := set $uris "backup" (list "urn:seatgrid:role:ops" "urn:seatgrid-only:backup") }}
{{- end }}
{{- range $holder, $names := $uris }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $.Release.Name }}-{{ $holder }}
  labels: {{- include "seatgrid.labels" $ | nindent 4 }}
spec:
  secretName: {{ $.Release.Name }}-{{ $holder }}-cert
  issuerRef: {{ toJson $.Values.tls.certManager.issuerRef }}
  duration: {{ $.Values.tls.certManager.duration }}
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always}
  commonName: {{ $holder }}
  uris: {{ toJson $names }}
  {{- if hasPrefix "node-" $holder }}
  dnsNames:
    - {{ include "seatgrid.host" (list $ (trimPrefix "node-" $holder)) }}
    - {{ $service }}
  usages: [digital signature, server auth, client auth]
  {{- else }}
  usages: [digital signature, client auth]
  {{- end }}
{{- end }}
{{- end }}
