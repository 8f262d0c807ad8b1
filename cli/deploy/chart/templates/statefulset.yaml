{{- include "imroute.defaults" . -}}
{{- include "imroute.check" . -}}
{{- $name := include "imroute.name" . -}}
{{- $folder := include "imroute.backupFolder" . -}}
{{- $s3 := or (hasPrefix "s3://" .Values.backups.to) (hasPrefix "s3://" .Values.restore.from) -}}
{{- range include "imroute.mistakes" . | splitList "\n" | compact }}
# WARNING: {{ . }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "imroute.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ toString .Values.scaleTo | default .Values.replicaCount | int }}
  podManagementPolicy: Parallel # the first pods bootstrap the cluster together
  minReadySeconds: 5
  selector: {matchLabels: {app: {{ quote $name }}}}
  template:
    metadata:
      labels: {{ set (include "imroute.strings" .Values.podLabels | fromJson) "app" $name | toJson }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      # A node that gets SIGTERM moves its clients until its drain-timeout, and then has 15 seconds to close.
      terminationGracePeriodSeconds: {{ include "imroute.gracePeriod" . }}
      automountServiceAccountToken: false
      {{- with include "imroute.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      securityContext: {{ include "imroute.podSecurityContext" . }}
      topologySpreadConstraints: # a machine that dies should take one node with it
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: {{ quote $name }}}}
        {{- if and (kindIs "map" .Values.zones) .Values.zones.enabled }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: DoNotSchedule # a pod's volume stays in its first zone
          labelSelector: {matchLabels: {app: {{ quote $name }}}}
        {{- end }}
      containers:
        - name: imroute
          image: {{ print .Values.image.repository ":" (include "imroute.word" (.Values.image.tag | default .Chart.AppVersion)) | quote }}
          {{- with .Values.image.pullPolicy }}
          imagePullPolicy: {{ quote . }}
          {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- with include "imroute.goMemLimit" . }}
            - {name: GOMEMLIMIT, value: {{ . }}}
            {{- end }}
            {{- if or (eq (int .Values.replicaCount) 1) (not (include "imroute.ownFounding" .)) }}
            - {name: IMROUTE_FOUNDERS, value: listed} # further pods only join
            {{- end }}
            {{- if and (kindIs "map" .Values.zones) .Values.zones.enabled }}
            - {name: IMROUTE_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            {{- end }}
            {{- if .Values.postgresql.existingSecret }}
            - {name: IMROUTE_STORE_FILE, value: /etc/imroute-store/url} # a file, so that the password can be rotated
            {{- end }}
            {{- if and (kindIs "map" .Values.ingress) .Values.ingress.enabled .Values.ingress.host }}
            - {name: IMROUTE_PROXY_HOST, value: {{ quote .Values.ingress.host }}} # a flag would stop older images
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          {{- if or $s3 .Values.envFrom }}
          envFrom:
            {{- if and $s3 .Values.backups.existingSecret }}
            - secretRef: {name: {{ quote .Values.backups.existingSecret }}}
            {{- else if $s3 }}
            - secretRef: {name: {{ $name }}-backup, optional: true} # not needed if the pod has a role
            {{- end }}
            {{- range .Values.envFrom }}
            - {{ toJson . }}
            {{- end }}
          {{- end }}
          args:
            {{- range include "imroute.args" . | splitList "\n" }}
            - {{ quote . }}
            {{- end }}
            {{- range $flag, $value := .Values.flags }}
            {{- range kindIs "slice" $value | ternary $value (list $value) }}
            {{- if not (kindIs "invalid" .) }}
            - {{ print "--" (trimPrefix "--" $flag) "=" (include "imroute.word" .) | quote }}
            {{- end }}
            {{- end }}
            {{- end }}
          ports:
            - {name: mesh, containerPort: 7900, protocol: UDP}
            - {name: discovery, containerPort: 7904, protocol: UDP}
            - {name: client, containerPort: 7901}
            - {name: websocket, containerPort: 7902}
            {{- if .Values.mqtt.enabled }}
            - {name: mqtt, containerPort: {{ include "imroute.mqttPort" . }}}
            {{- end }}
            - {name: admin, containerPort: 7903}
          startupProbe: # a new node waits for the others, for up to ten minutes
            httpGet: {path: /healthz, port: admin, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe: # the node has a lease and has caught up, and the next one may stop
            httpGet: {path: "/readyz?rollout", port: admin, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
          livenessProbe: # the process answers, with or without a quorum
            httpGet: {path: /healthz, port: admin, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          {{- $rights := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
          securityContext: {{ include "imroute.securityContext" (list .Values "securityContext" $rights) }}
          volumeMounts:
            - {name: data, mountPath: /home/nonroot}
            - {name: secret, mountPath: /etc/imroute, readOnly: true}
            {{- if .Values.tls.host }}
            - {name: tls, mountPath: /etc/imroute-tls, readOnly: true}
            {{- end }}
            {{- with $folder }}
            - {name: backup, mountPath: {{ quote . }}}
            {{- end }}
            {{- if .Values.restore.from }}
            - {name: restore, mountPath: /etc/imroute-restore, readOnly: true}
            {{- end }}
            {{- if .Values.postgresql.existingSecret }}
            - {name: store, mountPath: /etc/imroute-store, readOnly: true}
            {{- end }}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- if $folder }}
        - name: backup
          persistentVolumeClaim: {claimName: {{ .Values.backups.existingClaim | default (print $name "-backup") | quote }}}
        {{- end }}
        - name: secret
          secret: {secretName: {{ .Values.existingSecret | default (print $name "-cluster") | quote }}, defaultMode: 0440}
        {{- if .Values.tls.host }}
        - name: tls
          secret: {secretName: {{ .Values.tls.existingSecret | default (print $name "-tls") | quote }}, defaultMode: 0440}
        {{- end }}
        {{- if .Values.restore.from }}
        - name: restore # may be deleted after the restore
          secret: {secretName: {{ .Values.restore.existingSecret | default (print $name "-restore") | quote }}, defaultMode: 0440, optional: true}
        {{- end }}
        {{- with .Values.postgresql.existingSecret }}
        - name: store
          secret: {secretName: {{ quote . }}, defaultMode: 0440, items: [{key: {{ quote $.Values.postgresql.key }}, path: url}]}
        {{- end }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ quote .Values.storage.size }}}}
