{{- include "imroute.defaults" . -}}
{{- if not .Values.existingSecret }}
{{- $former := lookup "v1" "Secret" .Release.Namespace (print (include "imroute.name" .) "-cluster") }}
# The secret by which the nodes recognise each other. Like their volumes, it outlasts the release.
apiVersion: v1
kind: Secret
metadata:
  {{- include "imroute.metadata" (list . "-cluster") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
data:
  secret: {{ dig "data" "secret" (randAlphaNum 32 | b64enc) $former | quote }}
{{- end }}
