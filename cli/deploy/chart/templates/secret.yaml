{{- if not .Values.existingSecret }}
{{- $former := lookup "v1" "Secret" .Release.Namespace (print (include "imroute.name" .) "-cluster") }}
# The secret by which the nodes recognise each other.
apiVersion: v1
kind: Secret
metadata:
  {{- include "imroute.metadata" (list . "-cluster") | nindent 2 }}
data:
  secret: {{ dig "data" "secret" (randAlphaNum 32 | b64enc) $former | quote }}
{{- end }}
