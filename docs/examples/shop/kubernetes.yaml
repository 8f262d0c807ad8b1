# The shop as guests of the nodes that "imctl deploy kubernetes --existing-secret imroute" runs.
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: imroute}
spec:
  replicas: 3
  minReadySeconds: 5
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0} # an old pod stops only when a new one is ready
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 70 # the pause below, the minute that the program gives Stop, and a margin
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: shop}}
      containers:
        - name: shop
          image: registry.example.com/shop:1
          args:
            - -data= # no data folder, so it is a guest
            - -join=dns:imroute-nodes.imroute.svc:7900
            - -listen=:8000
          env:
            - {name: IMROUTE_SECRET, valueFrom: {secretKeyRef: {name: imroute, key: secret}}}
          ports:
            - {name: http, containerPort: 8000}
          readinessProbe: # there is no liveness probe, because a restart brings no quorum back
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
          lifecycle:
            preStop: {sleep: {seconds: 5}} # the Service stops sending connections here before SIGTERM comes
          resources:
            requests: {cpu: 250m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
---
# Where your other services call the shop.
apiVersion: v1
kind: Service
metadata: {name: shop, namespace: imroute}
spec:
  selector: {app: shop}
  ports:
    - {name: http, port: 8000}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop, namespace: imroute}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # without a quorum no pod is ready, and the budget would block every drain of a machine
  selector: {matchLabels: {app: shop}}
