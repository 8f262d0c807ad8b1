# imroute [[.Version]] on Kubernetes: [[.Nodes]] equal nodes, which bootstrap the cluster together.
#
#   kubectl create namespace [[.Namespace]]
[[- if .Host]]
#   kubectl -n [[.Namespace]] create secret tls [[.Name]]-tls --cert=client.crt --key=client.key
[[- end]]
[[- if .ExistingSecret]]
#   openssl rand -base64 24 | kubectl -n [[.Namespace]] create secret generic [[.ExistingSecret]] --from-file=secret=/dev/stdin
[[- end]]
[[- if .Backup.S3]]
#   kubectl -n [[.Namespace]] create secret generic [[.Name]]-backup --from-env-file=backup.env  # AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=...
[[- end]]
[[- if .Backup.Restores]]
#   kubectl -n [[.Namespace]] create secret generic [[.Name]]-restore --from-file=identity=backup.key  # if the backup is encrypted
[[- end]]
#   imctl deploy kubernetes ... | kubectl apply -f -
#   kubectl -n [[.Namespace]] exec [[.Name]]-0 -- imctl cluster health
#
# "imctl deploy docker" prints the Dockerfile of the image. For a new version or another setting,
# print this file again and apply it: the nodes restart one after the other, and no client notices.
# After that, run "imctl cluster upgrade" once in any pod.
#
# To add nodes, first use "kubectl scale" while the cluster runs, so that they join with its secret.
# When they are ready, print this file with the new --nodes and apply it.
# To take nodes away, first run "imctl node leave" for the last pods. Otherwise they keep their votes,
# and the next restart stops the cluster. "Grow and shrink a cluster" in the manual has all steps.
[[- if not .Host]]
#
# Clients connect without TLS, from other pods only. For clients elsewhere, print this file with
# --host, or put a proxy that encrypts in front of the service [[.Name]].
[[- end]]
[[- if .Backup.Folder]]
#
# The backups need your PersistentVolumeClaim [[.Name]]-backup, with the access mode ReadWriteMany.
[[- end]]
[[- if not .ExistingSecret]]
---
# The secret by which the nodes recognise each other. Each print of this file makes a new one under
# a new name, so the nodes take it over as they restart. Then the former one may be deleted.
apiVersion: v1
kind: Secret
metadata: {name: [[.Name]]-[[.Suffix]], namespace: "[[.Namespace]]"}
immutable: true
stringData:
  secret: "[[.Secret]]"
[[- end]]
---
# A DNS name for each pod. Nodes need each other's names before they are ready.
apiVersion: v1
kind: Service
metadata: {name: [[.Name]]-nodes, namespace: "[[.Namespace]]"}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: "[[.Name]]"}
  ports:
    - {name: mesh, port: 7900, protocol: UDP}
    - {name: discovery, port: 7904, protocol: UDP}
---
# Where clients and programs connect.
apiVersion: v1
kind: Service
metadata: {name: "[[.Name]]", namespace: "[[.Namespace]]"}
spec:
[[- if .Host]]
  type: LoadBalancer # [[.Host]] must lead to its address
[[- end]]
  selector: {app: "[[.Name]]"}
  ports:
    - {name: client, port: 7901}
    - {name: websocket, port: 7902}
[[- if .MQTT]]
    - {name: mqtt, port: [[.MQTTPort]]}
[[- end]]
[[- if not .Host]]
    - {name: admin, port: 7903}
[[- end]]
---
# A drained machine takes away one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: "[[.Name]]", namespace: "[[.Namespace]]"}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: "[[.Name]]"}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: "[[.Name]]", namespace: "[[.Namespace]]"}
spec:
  serviceName: [[.Name]]-nodes
  replicas: [[.Nodes]]
  podManagementPolicy: Parallel # the first pods bootstrap the cluster together
  minReadySeconds: 5
  selector: {matchLabels: {app: "[[.Name]]"}}
  template:
    metadata: {labels: {app: "[[.Name]]"}}
    spec:
      # There is no preStop hook: a node that gets SIGTERM first moves its clients and leadership to
      # other nodes, for up to [[or .DrainWord "30 seconds"]]. Then it has 15 seconds to close.
      terminationGracePeriodSeconds: [[.GraceSeconds]]
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
[[- if not .NoFixedUser]]
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
[[- end]]
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints: # a machine that dies should take one node with it
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: "[[.Name]]"}}
      containers:
        - name: imroute
          image: "[[.Image]]"
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GOMEMLIMIT, value: 900MiB} # Go does not see the memory limit below: change both together
            - {name: IMROUTE_FOUNDERS, value: listed} # further pods only join
[[- if .Backup.S3]]
          envFrom: [{secretRef: {name: [[.Name]]-backup, optional: true}}] # not needed if the pod has a role
[[- end]]
          args: # the same for every node and every start
            - node
            - start
            - --name=$(POD_NAME)
            - --data=/home/nonroot/data
            - --cluster=[[.Name]]
            - --secret-file=/etc/imroute/secret
            - --join=[[range $i := .Nodes]][[if eq $i 3]][[break]][[end]][[if $i]],[[end]][[$.Name]]-[[$i]].[[$.Name]]-nodes.[[$.Namespace]].svc:7900[[end]]
[[- if eq .Nodes 1]]
            - --bootstrap-expect=1
[[- end]]
            - --advertise=$(POD_NAME).[[.Name]]-nodes.[[.Namespace]].svc
            - --mesh=:7900
            - --client=:7901
            - --client-ws=:7902
[[- if .MQTT]]
            - --mqtt=:[[.MQTTPort]]
[[- end]]
            - --admin=:7903
            - --admin-node-cert
            - --admin-names=[[join .ServiceNames ","]]
[[- if .Host]]
            - --advertise-client-tcp=[[.Host]]:7901
            - --advertise-client-ws=[[.Host]]:7902
[[- if .MQTT]]
            - --advertise-mqtt=[[.Host]]:[[.MQTTPort]]
[[- end]]
            - --client-cert=/etc/imroute-tls/tls.crt
            - --client-key=/etc/imroute-tls/tls.key
[[- else]]
            - --behind-tls-proxy
[[- end]]
            - --log-format=json
[[- range .Backup.Flags]]
            - --[[.Name]][[with .Value]]=[[.]][[end]]
[[- end]]
[[- with .DrainWord]]
            - --drain-timeout=[[.]]
[[- end]]
          ports:
            - {name: mesh, containerPort: 7900, protocol: UDP}
            - {name: discovery, containerPort: 7904, protocol: UDP}
            - {name: client, containerPort: 7901}
            - {name: websocket, containerPort: 7902}
[[- if .MQTT]]
            - {name: mqtt, containerPort: [[.MQTTPort]]}
[[- end]]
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
          resources: # enough for about 10,000 clients
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /home/nonroot}
            - {name: secret, mountPath: /etc/imroute, readOnly: true}
[[- if .Host]]
            - {name: tls, mountPath: /etc/imroute-tls, readOnly: true}
[[- end]]
[[- with .Backup.Folder]]
            - {name: backup, mountPath: [[.]]}
[[- end]]
[[- if .Backup.Restores]]
            - {name: restore, mountPath: /etc/imroute-restore, readOnly: true}
[[- end]]
      volumes:
[[- if .Backup.Folder]]
        - name: backup
          persistentVolumeClaim: {claimName: [[.Name]]-backup}
[[- end]]
        - name: secret
          secret: {secretName: [[with .ExistingSecret]]"[[.]]"[[else]][[.Name]]-[[.Suffix]][[end]], defaultMode: 0440}
[[- if .Host]]
        - name: tls
          secret: {secretName: [[.Name]]-tls, defaultMode: 0440}
[[- end]]
[[- if .Backup.Restores]]
        - name: restore # may be deleted after the restore
          secret: {secretName: [[.Name]]-restore, defaultMode: 0440, optional: true}
[[- end]]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
