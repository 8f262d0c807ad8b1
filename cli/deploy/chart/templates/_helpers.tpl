{{/* The chart makes the same objects as "imctl deploy kubernetes". TestChartEqualsDeploy compares the two. */}}

{{- define "imroute.name" -}}
{{- $name := .Values.fullnameOverride | default (list .Release.Name .Values.nameSuffix | compact | join "-") -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$" $name) -}}
{{- fail (printf "the name %q needs at most 52 lower-case letters, digits and hyphens, with a letter first: set fullnameOverride" $name) -}}
{{- end -}}
{{- $name -}}
{{- end -}}

{{- define "imroute.labels" -}}
app.kubernetes.io/name: imroute
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
{{- end -}}

{{/* The metadata of an object. It takes the root and a suffix for the name. */}}
{{- define "imroute.metadata" -}}
{{- $root := index . 0 -}}
name: {{ print (include "imroute.name" $root) (index . 1) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "imroute.labels" $root | nindent 2 }}
{{- end -}}

{{- define "imroute.mqttPort" -}}
{{- if .Values.tls.host }}8883{{ else }}1883{{ end -}}
{{- end -}}

{{- define "imroute.serviceAccount" -}}
{{- .Values.serviceAccount.name | default (ternary (include "imroute.name" .) "" .Values.serviceAccount.create) -}}
{{- end -}}

{{/* Go does not see the container's limit. It gets 900 MiB of each GiB. */}}
{{- define "imroute.goMemLimit" -}}
{{- with (.Values.resources.limits | default dict).memory -}}
{{- $limit := include "imroute.word" . -}}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $number := regexFind "^[0-9.]+" $limit -}}
{{- $unit := get $units (trimPrefix $number $limit) | required "resources.limits.memory: want a size such as 2Gi" -}}
{{- divf (mulf $number $unit 900) 1073741824 | floor | int64 }}MiB
{{- end -}}
{{- end -}}

{{/* A value as a flag takes it. Helm reads numbers as floats, and would write a million as 1e+06. */}}
{{- define "imroute.word" -}}
{{- if and (kindIs "float64" .) (eq (floor .) .) }}{{ int64 . }}{{ else }}{{ . }}{{ end -}}
{{- end -}}

{{/* A map as JSON whose values are all strings, as labels and annotations need them. */}}
{{- define "imroute.strings" -}}
{{- $strings := dict -}}
{{- range $key, $value := kindIs "map" . | ternary . dict }}{{ $_ := set $strings $key (include "imroute.word" $value) }}{{ end -}}
{{- toJson $strings -}}
{{- end -}}

{{/* Kubernetes refuses any other field. "enabled" is a convention of other charts. */}}
{{- define "imroute.securityFields" -}}
{{- $both := "enabled, runAsUser, runAsGroup, runAsNonRoot, seccompProfile, appArmorProfile, seLinuxOptions" }}
podSecurityContext: [{{ $both }}, fsGroup, fsGroupChangePolicy, seLinuxChangePolicy, supplementalGroups, supplementalGroupsPolicy, sysctls]
securityContext: [{{ $both }}, allowPrivilegeEscalation, capabilities, privileged, procMount, readOnlyRootFilesystem]
{{- end -}}

{{/* It takes the values, the key of a security context, and its defaults. Unlike a merge, it lets false and null win. */}}
{{- define "imroute.securityContext" -}}
{{- $given := get (first .) (index . 1) -}}
{{- $fields := get (include "imroute.securityFields" . | fromYaml) (index . 1) -}}
{{- $context := last . -}}
{{- if and (kindIs "map" $given) (ne (toString $given.enabled) "false") -}}
{{- range $key, $value := omit $given "enabled" -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $context $key }}{{ else if has $key $fields }}{{ $_ := set $context $key $value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $context -}}
{{- end -}}

{{/*
With OnRootMismatch, the kubelet opens a volume's files to the group only when fsGroup changes. So another user
with the default fsGroup needs Always, to read the files that the default user has written.
*/}}
{{- define "imroute.podSecurityContext" -}}
{{- $defaults := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- if .Values.fixedUser }}{{ $defaults = merge $defaults (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) }}{{ end -}}
{{- $pod := include "imroute.securityContext" (list .Values "podSecurityContext" (deepCopy $defaults)) | fromJson -}}
{{- $container := include "imroute.securityContext" (list .Values "securityContext" dict) | fromJson -}}
{{- if and (ne (coalesce $container.runAsUser $pod.runAsUser 65532 | int) 65532) (eq (int $pod.fsGroup) 65532) -}}
{{- $_ := set $defaults "fsGroupChangePolicy" "Always" -}}
{{- end -}}
{{- include "imroute.securityContext" (list .Values "podSecurityContext" $defaults) -}}
{{- end -}}

{{/* The seconds that a node may need to stop. The chart cannot see a drain-timeout in envFrom or a config file. */}}
{{- define "imroute.timeToStop" -}}
{{- $text := "" -}}
{{- range .Values.env }}{{ if eq (toString .name) "IMROUTE_DRAIN_TIMEOUT" }}{{ $text = .value }}{{ end }}{{ end -}}
{{- range $flag, $value := .Values.flags -}}
{{- if and (eq (trimPrefix "--" $flag) "drain-timeout") $value }}{{ $text = kindIs "slice" $value | ternary $value (list $value) | last }}{{ end -}}
{{- end -}}
{{- $units := dict "d" 86400 "h" 3600 "m" 60 "min" 60 "s" 1 "ms" 0.001 "mil" 0.001 -}}
{{- $seconds := 0 -}}
{{- range regexFindAll "[0-9.]+ *[a-z]+" (toString $text | lower) -1 -}}
{{- $unit := regexFind "ms|mi[nl]|[a-z]" . -}}
{{- $seconds = addf $seconds (mulf (regexFind "[0-9.]+" .) (get $units $unit | default 0)) -}}
{{- end -}}
{{- add (ceil $seconds | int | default 30) 15 -}}
{{- end -}}

{{/* A value below 45 seconds counts only as far as the drain fits into it. */}}
{{- define "imroute.gracePeriod" -}}
{{- $needed := include "imroute.timeToStop" . -}}
{{- with int .Values.terminationGracePeriodSeconds }}{{ max . (min $needed 45) }}{{ else }}{{ max $needed 45 }}{{ end -}}
{{- end -}}

{{/*
Only the first three pods are listed in --join, and only they may bootstrap the cluster. So from three on, replicaCount
is not part of the pods' template, and changing it restarts no pod. Values that decide on the bootstrap themselves
get a list of all pods; this returns text for those. The chart cannot look into envFrom or a config file, so they
count too, until flags say that no pod may bootstrap.
*/}}
{{- define "imroute.ownFounding" -}}
{{- $pattern := "^(--|imroute-)?(advertise|advertise-mesh|mesh|join|discover|founders|bootstrap-expect)$" -}}
{{- if ne (toString (get (.Values.flags | default dict) "founders")) "none" -}}
{{- $pattern = print $pattern "|^(--|imroute-)?config$" -}}
{{- if .Values.envFrom }}envFrom{{ end -}}
{{- end -}}
{{- range $flag, $value := .Values.flags }}{{ if ne (toString $value) "none" }}{{ regexFind $pattern $flag }}{{ end }}{{ end -}}
{{- range .Values.env }}{{ regexFind $pattern (toString .name | lower | replace "_" "-") }}{{ end -}}
{{- end -}}

{{/* The folder that needs the claim for backups, if any. */}}
{{- define "imroute.backupFolder" -}}
{{- $to := .Values.backups.to -}}
{{- if and $to (not (hasPrefix "s3://" $to)) -}}
{{- if not (isAbs $to) }}{{ fail "backups.to: want s3://BUCKET/PREFIX or an absolute path" }}{{ end -}}
{{- if not (hasPrefix "/home/nonroot/" (print (clean $to) "/")) }}{{ clean $to }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The arguments of "imctl node start", one on each line. They are the same for every node and every start. */}}
{{- define "imroute.args" -}}
{{- $name := include "imroute.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $nodes := int .Values.replicaCount -}}
{{- $join := list -}}
{{- range until (empty (include "imroute.ownFounding" .) | ternary (min $nodes 3) $nodes | int) -}}
{{- $join = append $join (printf "%s-%d.%s-nodes.%s.svc:7900" $name . $name $namespace) -}}
{{- end -}}
{{- $names := list -}}
{{- range list $name (print $name "-nodes") -}}
{{- $in := print . "." $namespace -}}
{{- $names = concat $names (list . $in (print $in ".svc") (print $in ".svc.cluster.local")) -}}
{{- end -}}
node
start
--name=$(POD_NAME)
--data=/home/nonroot/data
--cluster={{ $name }}
--secret-file=/etc/imroute/secret
--join={{ join "," $join }}
{{- if eq $nodes 1 }}
--bootstrap-expect=1
{{- end }}
--advertise=$(POD_NAME).{{ $name }}-nodes.{{ $namespace }}.svc
--mesh=:7900
--client=:7901
--client-ws=:7902
{{- if .Values.mqtt.enabled }}
--mqtt=:{{ include "imroute.mqttPort" . }}
{{- end }}
--admin=:7903
--admin-node-cert
--admin-names={{ join "," $names }}
{{- with .Values.tls.host }}
--advertise-client-tcp={{ . }}:7901
--advertise-client-ws={{ . }}:7902
{{- if $.Values.mqtt.enabled }}
--advertise-mqtt={{ . }}:8883
{{- end }}
--client-cert=/etc/imroute-tls/tls.crt
--client-key=/etc/imroute-tls/tls.key
{{- else }}
--behind-tls-proxy
{{- end }}
--log-format=json
{{- with .Values.backups }}
{{- if .to }}
--backup-to={{ trim .to }}
--backup-every={{ .every }}
{{- if .keepAll }}
--backup-keep-all
{{- else }}
--backup-keep={{ int .keep }}
{{- end }}
{{- range .encryptTo }}
--backup-encrypt-to={{ required "backups.encryptTo has an empty key" (trim .) }}
{{- end }}
{{- end }}
{{- with .s3.endpoint }}
--backup-s3-endpoint={{ . }}
{{- end }}
{{- with .s3.addressing }}
--backup-s3-addressing={{ . }}
{{- end }}
{{- with .s3.encryption }}
--backup-s3-encryption={{ . }}
{{- end }}
{{- end }}
{{- with .Values.restore.from }}
--restore-from={{ trim . }}
--restore-identity=/etc/imroute-restore/identity
{{- end }}
{{- end -}}

{{/* Refuses values that would give a cluster that does not work, or one without a protection that they name. */}}
{{- define "imroute.check" -}}
{{- if or (lt (int .Values.replicaCount) 1) (gt (int .Values.replicaCount) 9) -}}
{{- fail "replicaCount: want 1 to 9" -}}
{{- end -}}
{{- if not (regexMatch "^[0-9]?$" (toString .Values.scaleTo)) -}}
{{- fail "scaleTo: want 0 to 9" -}}
{{- end -}}
{{- if and .Values.tls.existingSecret (not .Values.tls.host) -}}
{{- fail "tls.existingSecret needs tls.host" -}}
{{- end -}}
{{- if and (has .Values.service.type (list "LoadBalancer" "NodePort")) (not .Values.tls.host) (not (trim .Values.service.tlsProxy)) -}}
{{- fail (printf "service.type %s would expose the client ports without TLS: set tls.host, or name the proxy that ends TLS in service.tlsProxy. An Ingress needs only the type ClusterIP" .Values.service.type) -}}
{{- end -}}
{{- if and (kindIs "map" .Values.zones) .Values.zones.enabled (not .Values.zones.podsHaveLabel) (semverCompare "<1.35.0-0" .Capabilities.KubeVersion.Version) -}}
{{- fail (printf "zones.enabled: the pods would have no zone, because Kubernetes %s does not give them the label topology.kubernetes.io/zone by default. Use 1.35 or later. If the feature PodTopologyLabelsAdmission or an admission webhook sets the label, set zones.podsHaveLabel. With helm template, give --kube-version" .Capabilities.KubeVersion.Version) -}}
{{- end -}}
{{- $protective := (.Files.Get "known.json" | fromJson).protective -}}
{{- range $flag, $value := .Values.flags -}}
{{- if and (has (trimPrefix "--" $flag) $protective) (kindIs "slice" $value | ternary $value (list $value) | join "" | trim | empty) -}}
{{- fail (printf "flags.%s is empty: give it a value, or remove the key" $flag) -}}
{{- end -}}
{{- end -}}
{{- $backups := .Values.backups -}}
{{- range $text := concat (list $backups.to .Values.restore.from .Values.tls.host) (values $backups.s3) $backups.encryptTo -}}
{{- if contains "\n" (trim (toString $text)) }}{{ fail "backups, restore and tls: want each value on one line" }}{{ end -}}
{{- end -}}
{{- if and (or $backups.encryptTo $backups.keepAll) (not $backups.to) -}}
{{- fail "backups.encryptTo and backups.keepAll need backups.to" -}}
{{- end -}}
{{- if and (compact (values $backups.s3)) (not (hasPrefix "s3://" $backups.to)) (not (hasPrefix "s3://" .Values.restore.from)) -}}
{{- fail "backups.s3 needs s3://BUCKET/PREFIX in backups.to or restore.from" -}}
{{- end -}}
{{- $from := .Values.restore.from -}}
{{- $folder := include "imroute.backupFolder" . -}}
{{- if and $from (not (hasPrefix "s3://" $from)) (not .Values.volumeMounts) (not (and $folder (hasPrefix (print $folder "/") (print $from "/")))) -}}
{{- fail "restore.from: want s3://BUCKET/PREFIX, or a path in the folder of backups.to or in one of volumeMounts" -}}
{{- end -}}
{{- end -}}
