{{- include "imroute.defaults" . -}}
{{- $ingress := .Values.ingress }}
{{- if and (kindIs "map" $ingress) $ingress.enabled $ingress.host }}
# Only WebSocket clients pass it. The admin API has another port.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "imroute.metadata" (list . "") | nindent 2 }}
  annotations: {{ include "imroute.strings" $ingress.annotations }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  tls:
    - hosts: [{{ quote $ingress.host }}]
      {{- with $ingress.existingSecret }}
      secretName: {{ quote . }}
      {{- end }}
  rules:
    - host: {{ quote $ingress.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: {{ include "imroute.name" . | quote }}, port: {name: websocket}}}
{{- end }}
