{{- /* Every object is named after the release. */ -}}
{{- define "ringtail.labels" -}}
app.kubernetes.io/name: ringtail
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "ringtail.adminTokenSecret" -}}
{{ .Values.adminTokenSecret | default (printf "%s-admin-token" .Release.Name) }}
{{- end }}

{{- /* The DNS domain of the pods, which nodes use to reach each other. */ -}}
{{- define "ringtail.peers" -}}
{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc{{ with .Values.clusterDomain }}.{{ trimSuffix "." . }}.{{ end }}
{{- end }}

{{- define "ringtail.probeScheme" -}}
{{ if (.Values.settings).tls_certificate_file }}HTTPS{{ else }}HTTP{{ end }}
{{- end }}
