{{- /* Every object is named after the release. */ -}}
{{- define "ringtail.labels" -}}
app.kubernetes.io/name: ringtail
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "ringtail.adminTokenSecret" -}}
{{ .Values.adminTokenSecret | default (printf "%s-admin-token" .Release.Name) }}
{{- end }}

{{- /* What the other nodes call a node's pod, without its number. */ -}}
{{- define "ringtail.peers" -}}
{{ .Release.Name }}-peers.{{ .Release.Namespace }}.svc
{{- end }}
