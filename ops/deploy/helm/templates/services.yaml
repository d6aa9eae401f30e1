# The service for beacons, reports and event producers. Any node can serve any request.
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
# Gives each node a DNS name even before it is ready, because nodes must reach each other to become ready.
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
