# For visitors, reports and senders of events: any node takes any request.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "ringtail.labels" . | nindent 4 }}
spec:
  selector: {{- include "ringtail.labels" . | nindent 4 }}
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: grpc, port: 7001, targetPort: grpc}
    - {name: postgres, port: 5432, targetPort: postgres}
---
# Gives each node a name of its own, before it is ready as well: it needs the others to become so.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{- include "ringtail.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ringtail.labels" . | nindent 4 }}
  ports:
    - {name: peer, port: 7000, targetPort: peer}
