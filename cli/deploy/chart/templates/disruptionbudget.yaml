{{- include "imroute.defaults" . -}}
# A drained machine takes away one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "imroute.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: {{ include "imroute.name" . | quote }}}}
