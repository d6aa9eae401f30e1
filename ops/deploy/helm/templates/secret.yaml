{{- if not .Values.adminTokenSecret }}
{{- $name := include "ringtail.adminTokenSecret" . }}
{{- $present := lookup "v1" "Secret" .Release.Namespace $name }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "ringtail.labels" . | nindent 4 }}
  annotations:
    # The secret is kept on uninstall, because the volumes are kept too and their nodes use this token.
    helm.sh/resource-policy: keep
data:
  admin.token: {{ if $present }}{{ index $present.data "admin.token" }}{{ else }}{{ randAlphaNum 48 | b64enc }}{{ end }}
{{- end }}
