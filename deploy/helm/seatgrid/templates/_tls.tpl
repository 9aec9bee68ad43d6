{{/* The certificates of a component. Takes the root context and the component. */}}
{{- define "seatgrid.holders" -}}
{{- if eq (last .) "node" -}}
node-{{ include "seatgrid.nodeIds" (first .) | replace " " " node-" }}
{{- else -}}
{{ last . }}
{{- end -}}
{{- end }}

{{/* A volume with ca.crt, NAME.crt and NAME.key. Takes the root context and a component. */}}
{{- define "seatgrid.tlsVolume" -}}
{{- $release := (first .).Release.Name -}}
{{- $tls := (first .).Values.tls -}}
- name: tls
  {{- if ($tls.certManager).issuerRef }}
  projected:
    defaultMode: 0440
    sources:
      {{- range $index, $holder := include "seatgrid.holders" . | splitList " " }}
      - secret:
          name: {{ $release }}-{{ $holder }}-cert
          items:
            - {key: tls.crt, path: {{ $holder }}.crt}
            - {key: tls.key, path: {{ $holder }}.key}
            {{- if eq $index 0 }}
            - {key: ca.crt, path: ca.crt}
            {{- end }}
      {{- end }}
  {{- else }}
  secret:
    secretName: {{ get $tls (print (last .) "Secret") | default (printf "%s-%s-tls" $release (last .)) }}
    defaultMode: 0440
  {{- end }}
{{- end }}

{{/* The variables of a client that mounts that volume. Takes the component. */}}
{{- define "seatgrid.tlsEnv" -}}
- {name: SEATGRID_TLS_CA, value: /etc/seatgrid/tls/ca.crt}
- {name: SEATGRID_TLS_CERT, value: /etc/seatgrid/tls/{{ . }}.crt}
- {name: SEATGRID_TLS_KEY, value: /etc/seatgrid/tls/{{ . }}.key}
{{- end }}
