{{/* Takes the root context and the arguments of `seatgrid`. */}}
{{- define "seatgrid.backupPod" -}}
{{- $root := first . -}}
{{- $backup := $root.Values.backup -}}
{{ include "seatgrid.pod" (list $root $backup) }}
{{- with $backup.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
containers:
  - name: backup
    {{- include "seatgrid.container" $root | nindent 4 }}
    args: {{ toJson (rest .) }}
    {{- with $backup.envSecret }}
    envFrom:
      - secretRef: {name: {{ quote . }}}
    {{- end }}
    env:
      - {name: SEATGRID_ENDPOINTS, value: {{ include "seatgrid.endpoints" $root | quote }}}
      {{- if $root.Values.tls.enabled }}
      {{- include "seatgrid.tlsEnv" "backup" | nindent 6 }}
      {{- end }}
      {{- if $backup.keySecret }}
      - {name: SEATGRID_BACKUP_KEY_FILE, value: /etc/seatgrid/key/backup.key}
      {{- end }}
      {{- range $backup.env }}
      - {{ toJson . }}
      {{- end }}
    resources: {{ toJson $backup.resources }}
    volumeMounts:
      {{- if $root.Values.tls.enabled }}
      - {name: tls, mountPath: /etc/seatgrid/tls, readOnly: true}
      {{- end }}
      {{- if $backup.keySecret }}
      - {name: key, mountPath: /etc/seatgrid/key, readOnly: true}
      {{- end }}
      {{- if $backup.existingClaim }}
      - {name: backups, mountPath: /var/lib/seatgrid/backups}
      {{- end }}
      {{- range $backup.extraVolumeMounts }}
      - {{ toJson . }}
      {{- end }}
volumes:
  {{- if $root.Values.tls.enabled }}
  {{- include "seatgrid.tlsVolume" (list $root "backup") | nindent 2 }}
  {{- end }}
  {{- with $backup.keySecret }}
  - name: key
    secret: {secretName: {{ quote . }}, defaultMode: 0440}
  {{- end }}
  {{- with $backup.existingClaim }}
  - name: backups
    persistentVolumeClaim: {claimName: {{ quote . }}}
  {{- end }}
  {{- range $backup.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{- if (.Values.backup).destination }}
{{- $prefix := printf "%s/" (trimSuffix "/" .Values.backup.destination) }}
{{- $onVolume := and .Values.backup.existingClaim (hasPrefix "/var/lib/seatgrid/backups/" $prefix) }}
{{- if not (or $onVolume (hasPrefix "s3://" $prefix)) }}
{{- fail "backup.destination must start with s3://, or with /var/lib/seatgrid/backups if backup.existingClaim is set" }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: {{ int .Values.backup.timeoutSeconds }}
      template:
        metadata:
          labels: {{- include "seatgrid.selector" (list . "backup") | nindent 12 }}
        spec:
          restartPolicy: Never
          {{- include "seatgrid.backupPod" (list . "backup" "create" (print $prefix "full") "--timestamped") | nindent 10 }}
{{- if .Values.backup.archiver }}
{{- $selector := include "seatgrid.selector" (list . "archiver") }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-archiver
  labels: {{- include "seatgrid.labels" . | nindent 4 }}
spec:
  # An archive has one writer.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- $selector | nindent 8 }}
    spec:
      {{- include "seatgrid.backupPod" (list . "backup" "archive" (print $prefix "archive") "--follow" "--per-history") | nindent 6 }}
{{- end }}
{{- end }}
