# The name of the cluster and its objects. Default: the name of the release.
fullnameOverride: ""
# Makes that name RELEASE-SUFFIX, to keep it apart from a parent chart's. Another name means a new, empty cluster.
nameSuffix: ""

# Change it as "Grow and shrink a cluster" in the manual says: pods that go away keep their votes.
replicaCount: 3
# Runs that many pods, also 0, and changes nothing else. It replaces "kubectl scale", which blocks later upgrades.
scaleTo: "" # default: replicaCount

# "imctl deploy docker" prints the Dockerfile.
image:
  repository: imroute
  tag: "" # default: the chart's appVersion
  pullPolicy: ""
imagePullSecrets: []

storage:
  size: 10Gi
  className: "" # default: that of the Kubernetes cluster

# Enough for about 10,000 clients. GOMEMLIMIT follows the memory limit.
resources:
  requests: {cpu: 500m, memory: 1Gi}
  limits: {memory: 1Gi}

serviceAccount:
  create: false
  name: "" # default: the cluster's name if create is true, and otherwise the namespace's account
  annotations: {} # such as eks.amazonaws.com/role-arn

# A Secret whose key "secret" the nodes share. Default: the chart makes one, and never deletes it.
# Name your own with "helm template" or Argo CD, where the chart cannot look up the former one.
existingSecret: ""

# Without a host, only other pods reach the cluster, without TLS. With one, the Service is a LoadBalancer.
tls:
  host: "" # under which clients reach the cluster
  existingSecret: "" # of the type kubernetes.io/tls; default: NAME-tls

service:
  type: "" # default: see tls. LoadBalancer and NodePort need tls.host or tlsProxy
  tlsProxy: "" # the host under which clients reach a proxy or balancer that ends TLS for all ports of the Service
  annotations: {}

# For WebSocket clients, at wss://HOST/v1/ws. The Ingress ends TLS, so leave tls.host empty.
# If its balancer checks the pods itself, give it the path /readyz in the annotations.
ingress:
  enabled: false
  host: ""
  className: ""
  existingSecret: "" # of the type kubernetes.io/tls; default: the controller's certificate
  annotations: {}

mqtt:
  enabled: false # on port 8883 with TLS, and otherwise on 1883

# Without a Secret, the nodes store the messages.
postgresql:
  existingSecret: ""
  key: url # whose value is postgres://USER:PASSWORD@HOST:PORT/DATABASE

backups:
  to: "" # s3://BUCKET/PREFIX, or the folder at which existingClaim is mounted
  every: 24h
  keep: 7
  keepAll: false
  encryptTo: [] # public keys of age
  s3:
    endpoint: ""
    addressing: "" # auto, path or host
    encryption: "" # AES256, aws:kms or aws:kms:KEY
  existingSecret: "" # with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; default: NAME-backup, if it exists
  existingClaim: "" # with the access mode ReadWriteMany; default: NAME-backup

# Restores the newest complete backup when the cluster is bootstrapped. Leave it empty for the first installation.
restore:
  from: "" # a place as in backups.to, or one backup there
  existingSecret: "" # whose key "identity" is the private key; default: NAME-restore, if it exists

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # Its key "key" has an API key with the scope metrics, and "ca.crt" has the output of "imctl context ca".
  existingSecret: "" # default: NAME-metrics

# Any further flags of "imctl node start", by name. A list repeats the flag. A protective flag must not be empty.
#   flags:
#     client-rate: 20
#     last-seen: true
#     allowed-origins: [https://app.example.com]
flags: {}

# For secrets and files that flags need. IMROUTE_WEBHOOK_SECRET sets --webhook-secret, and so on.
env: []
envFrom: []
volumes: []
volumeMounts: []

# The time that a pod has to stop. Default: flags.drain-timeout and 15 seconds more, and at least 45.
terminationGracePeriodSeconds: ""

# Pods run as the user and group 65532. With false, the platform chooses them and the fsGroup, as OpenShift does.
fixedUser: true
# By default, pods meet the profile "restricted". Each key replaces its default, and null removes it.
# Helm may lose a null in the values.yaml of a parent chart.
podSecurityContext: {}
securityContext: {} # of the container

# Spreads the pods over zones, and with them the votes and the replicas of the store. Each pod needs the label
# topology.kubernetes.io/zone, which Kubernetes sets from 1.35 on.
zones:
  enabled: false
  # Required before 1.35: the feature PodTopologyLabelsAdmission or an admission webhook sets that label.
  podsHaveLabel: false

priorityClassName: ""
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
affinity: {}
