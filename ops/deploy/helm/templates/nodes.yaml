apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "ringtail.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-peers
  replicas: {{ .Values.replicas }}
  # Pods start in parallel, so that one failing pod does not block the others. Updates still roll one node at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "ringtail.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ringtail.labels" . | nindent 8 }}
    spec:
      # Otherwise Kubernetes sets variables such as RINGTAIL_PORT, which are not valid settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # The maximum duration of a graceful shutdown.
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "ringtail.labels" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: ringtail
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            # The nodes that a new node contacts. The list has at most three, so further scaling restarts no node.
            - name: RING
              value: "{{ range $number := until (int (min 3 .Values.replicas)) }}{{ if $number }} {{ end }}{{ $.Release.Name }}-{{ $number }}.{{ include "ringtail.peers" $ }}{{ end }}"
            - name: RING_DOMAIN
              value: {{ include "ringtail.peers" . }}
            - name: ADMIN_TOKEN_FILE
              value: /run/ringtail/admin.token
            {{- if not (hasKey (.Values.settings | default dict) "zone") }}
            # Pods have this label since Kubernetes 1.35. On older versions the zone is empty.
            - name: RINGTAIL_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- end }}
            {{- $settings := dict "peer_advertised" (printf "$(POD).%s:7000" (include "ringtail.peers" .)) }}
            {{- range $name, $port := dict "http" 8080 "grpc" 7001 "postgres" 5432 "peer" 7000 "metrics" .Values.metricsPort }}
            {{- if $port }}{{ $_ := set $settings (printf "%s_address" $name) (printf "%s:%v" ($.Values.listenAddress | default "0.0.0.0") $port) }}{{ end }}
            {{- end }}
            {{- range $name, $value := .Values.settings }}{{ $_ := set $settings $name $value }}{{ end }}
            {{- range $name, $value := $settings }}
            - name: RINGTAIL_{{ upper $name }}
              value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
            {{- end }}
          {{- with .Values.environmentSecret }}
          envFrom:
            - secretRef: {name: {{ . }}}
          {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: grpc, containerPort: 7001}
            - {name: postgres, containerPort: 5432}
            - {name: peer, containerPort: 7000}
            {{- with .Values.metricsPort }}
            - {name: metrics, containerPort: {{ . }}}
            {{- end }}
          # A node does not respond while it is joining its ring.
          startupProbe:
            httpGet: {path: /health/live, port: http, scheme: {{ include "ringtail.probeScheme" . }}}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /health/live, port: http, scheme: {{ include "ringtail.probeScheme" . }}}
            timeoutSeconds: 5
            failureThreshold: 6
          # Updates and the disruption budget stop the next pod as soon as this one is ready.
          readinessProbe:
            httpGet: {path: /health/caught-up, port: http, scheme: {{ include "ringtail.probeScheme" . }}}
            periodSeconds: 2
            failureThreshold: 2
          lifecycle:
            # Wait until the services stop routing here. On SIGTERM, the node then transfers its leaderships and exits.
            preStop: {exec: {command: [sleep, "5"]}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          {{- with .Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/ringtail}
            - {name: admin-token, mountPath: /run/ringtail, readOnly: true}
            # An import from standard input is buffered here.
            - {name: import, mountPath: /tmp}
            {{- if .Values.filesSecret }}
            - {name: files, mountPath: /etc/ringtail, readOnly: true}
            {{- end }}
      volumes:
        {{- with .Values.filesSecret }}
        - name: files
          secret: {secretName: {{ . }}}
        {{- end }}
        - name: admin-token
          secret: {secretName: {{ include "ringtail.adminTokenSecret" . }}}
        - name: import
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
