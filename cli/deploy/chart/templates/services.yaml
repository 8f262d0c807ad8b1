{{- include "imroute.defaults" . -}}
{{- $name := include "imroute.name" . -}}
# A DNS name for each pod. Nodes need each other's names before they are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "imroute.metadata" (list . "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ quote $name }}}
  ports:
    - {name: mesh, port: 7900, protocol: UDP}
    - {name: discovery, port: 7904, protocol: UDP}
---
# Where clients and programs connect.
apiVersion: v1
kind: Service
metadata:
  {{- include "imroute.metadata" (list . "") | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- if or .Values.service.type .Values.tls.host }}
  type: {{ .Values.service.type | default "LoadBalancer" | quote }}
  {{- end }}
  selector: {app: {{ quote $name }}}
  ports:
    - {name: client, port: 7901}
    - {name: websocket, port: 7902}
    {{- if .Values.mqtt.enabled }}
    - {name: mqtt, port: {{ include "imroute.mqttPort" . }}}
    {{- end }}
    {{- if and (not .Values.tls.host) (has .Values.service.type (list "" "ClusterIP")) }}
    - {name: admin, port: 7903}
    {{- end }}
