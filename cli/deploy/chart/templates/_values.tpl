{{/*
A schema would refuse values files that install, so mistakes are only reported. Templates cannot read values.yaml:
known.json has its content and the flags of "imctl node start". "make docs" writes it.
*/}}

{{/* Gives empty values their defaults, which Helm removes. Each template begins with this. */}}
{{- define "imroute.defaults" -}}
{{- if kindIs "map" .Values.backups -}}
{{- if and .Values.backups.to (not .Values.backups.encryptTo) (not (kindIs "slice" .Values.backups.encryptTo)) -}}
{{- fail "backups.encryptTo is empty: give a key, or [] for backups without encryption" -}}
{{- end -}}
{{- end -}}
{{- include "imroute.fill" (list .Values (.Files.Get "known.json" | fromJson).values "") -}}
{{- with .Values.backups -}}
{{- if kindIs "string" .encryptTo }}{{ $_ := set . "encryptTo" (compact (list .encryptTo)) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* It takes values, their defaults and their path. Without an interval, Prometheus uses its own. */}}
{{- define "imroute.fill" -}}
{{- $values := index . 0 -}}
{{- $path := index . 2 -}}
{{- range $key, $default := index . 1 -}}
{{- $value := index $values $key -}}
{{- if kindIs "invalid" $value -}}
{{- if ne $key "interval" }}{{ $_ := set $values $key (eq $key "resources" | ternary dict $default) }}{{ end -}}
{{- else if and $default (kindIs "map" $default) (ne $key "resources") -}}
{{- if kindIs "map" $value -}}
{{- include "imroute.fill" (list $value $default (print $path $key ".")) -}}
{{- else if not (has $key (list "ingress" "zones")) -}}
{{- fail (printf "%s%s: want a map with some of the keys %s" $path $key (keys $default | sortAlpha | join ", ")) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* It takes the same, and returns a line for each key that has no effect. An empty default allows any keys. */}}
{{- define "imroute.unknownKeys" -}}
{{- $defaults := index . 1 -}}
{{- $path := index . 2 -}}
{{- range $key, $value := index . 0 -}}
{{- $default := index $defaults $key -}}
{{- if not (hasKey $defaults $key) }}
{{ $path }}{{ $key }} is unknown, and ignored.{{ if $path }} Known there: {{ keys $defaults | sortAlpha | join ", " }}.{{ end }}
{{- else if and (kindIs "bool" $default) (kindIs "string" $value) $value (ne (toString $value) "true") }}
{{ $path }}{{ $key }} is text, and counts as true. Write true or false without quotes.
{{- else if and (kindIs "map" $default) $value -}}
{{- if not (kindIs "map" $value) }}
{{ $path }}{{ $key }} must be a map.
{{- else if $default -}}
{{- include "imroute.unknownKeys" (list $value $default (print $path $key ".")) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* It takes the path of a value, the value, and the type of its flag. */}}
{{- define "imroute.wrongType" -}}
{{- $text := include "imroute.word" (index . 1) -}}
{{- $type := regexReplaceAll "^u?int[0-9]*$" (index . 2) "int" -}}
{{- $forms := dict
  "duration" (list "^[-+]?(0|([0-9.]+ ?[a-zµ]+)+)$" "a duration such as 24h")
  "int" (list "^[-+]?([0-9_]+|0[box][0-9a-fA-F_]+)$" "a whole number")
  "bool" (list "^(?i:[01tf]|true|false|yes|no|on|off)$" "true or false") -}}
{{- $form := get $forms $type -}}
{{- if and $form (not (contains "$(" $text)) (not (regexMatch (first $form) $text)) }}
{{ index . 0 }} is {{ quote $text }}, so the pods will not start: want {{ last $form }}.
{{- end -}}
{{- end -}}

{{/* The mistakes in the values, one on each line. A parent chart adds "global", and often "enabled". */}}
{{- define "imroute.mistakes" -}}
{{- $known := .Files.Get "known.json" | fromJson -}}
{{- range $key, $fields := include "imroute.securityFields" . | fromYaml -}}
{{- range $fields }}{{ $_ := set (get $known.values $key) . "" }}{{ end -}}
{{- end -}}
{{- $_ := set $known.values "resources" (dict "requests" dict "limits" dict "claims" list) -}}
{{- include "imroute.unknownKeys" (list (omit .Values "global" "enabled") $known.values "") -}}
{{- range $flag, $value := .Values.flags -}}
{{- $type := get $known.flags (trimPrefix "--" $flag) -}}
{{- if kindIs "invalid" $value -}}
{{- else if not $type }}
flags.{{ $flag }} is no flag of "imctl node start" in this chart's version, so the pods may not start.
{{- else if not (kindIs "slice" $value) -}}
{{- include "imroute.wrongType" (list (print "flags." $flag) $value $type) -}}
{{- end -}}
{{- end -}}
{{- if .Values.backups.to -}}
{{- include "imroute.wrongType" (list "backups.every" .Values.backups.every "duration") -}}
{{- else if and (not .Values.restore.from) (ne (toJson .Values.backups) (toJson $known.values.backups)) }}
backups.to is empty, so the other values of backups are ignored.
{{- end -}}
{{- if and (toString .Values.scaleTo | regexMatch "^[0-9]$") (ne (int .Values.scaleTo) (int .Values.replicaCount)) }}
scaleTo is {{ int .Values.scaleTo }}, so that many pods run instead of replicaCount. Leave it out of the next upgrade, and do not use --reuse-values.
{{- end -}}
{{- with .Values.terminationGracePeriodSeconds -}}
{{- if not (int .) }}
terminationGracePeriodSeconds is {{ quote . }}, so it is ignored: want a number of seconds.
{{- else if lt (int .) (include "imroute.timeToStop" $ | int) }}
terminationGracePeriodSeconds is {{ quote . }}, but a node may need {{ include "imroute.timeToStop" $ }} seconds to stop. The pods get {{ include "imroute.gracePeriod" $ }}.
{{- end -}}
{{- end -}}
{{- if and .Values.restore.existingSecret (not .Values.restore.from) }}
restore.from is empty, so nothing is restored.
{{- end -}}
{{- if not (has .Values.service.type (list "" "ClusterIP" "NodePort" "LoadBalancer")) }}
service.type is {{ quote .Values.service.type }}: want ClusterIP, NodePort or LoadBalancer.
{{- end -}}
{{- if and (kindIs "map" .Values.ingress) .Values.ingress.enabled (not .Values.ingress.host) }}
ingress.host is empty, so there is no Ingress.
{{- end -}}
{{- if and (kindIs "map" .Values.podLabels) (hasKey .Values.podLabels "app") }}
podLabels.app is ignored, because that label selects the pods.
{{- end -}}
{{- end -}}
