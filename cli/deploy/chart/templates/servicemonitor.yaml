{{- include "imroute.defaults" . -}}
{{- if .Values.serviceMonitor.enabled }}
{{- $name := include "imroute.name" . }}
{{- $secret := .Values.serviceMonitor.existingSecret | default (print $name "-metrics") }}
# Prometheus must also reach the nodes that are not ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "imroute.metadata" (list . "-metrics") | nindent 2 }}
    app.kubernetes.io/component: metrics
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ quote $name }}}
  ports:
    - {name: admin, port: 7903}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "imroute.metadata" (list . "") | nindent 2 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  jobLabel: app.kubernetes.io/name # the printed alerts expect the job imroute
  selector:
    matchLabels:
      app.kubernetes.io/name: imroute
      app.kubernetes.io/instance: {{ quote .Release.Name }}
      app.kubernetes.io/component: metrics
  endpoints:
    - port: admin
      scheme: https
      interval: {{ quote .Values.serviceMonitor.interval }}
      authorization:
        credentials: {name: {{ quote $secret }}, key: key}
      tlsConfig:
        serverName: {{ quote $name }}
        ca:
          secret: {name: {{ quote $secret }}, key: ca.crt}
{{- end }}
