# The gateway as guests of the nodes that "imctl deploy kubernetes --existing-secret imroute" runs.
apiVersion: apps/v1
kind: Deployment
metadata: {name: gateway, namespace: imroute}
spec:
  replicas: 3
  minReadySeconds: 5
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0} # an old pod stops only when a new one is ready
  selector: {matchLabels: {app: gateway}}
  template:
    metadata: {labels: {app: gateway}}
    spec:
      terminationGracePeriodSeconds: 70 # the pause below, the minute that the program gives Stop, and a margin
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: gateway}}
      containers:
        - name: gateway
          image: registry.example.com/gateway:1
          args:
            - -data= # no data folder, so it is a guest
            - -join=dns:imroute-nodes.imroute.svc:7900
            - -devices=:9000
            - -listen=:8000
          env:
            - {name: IMROUTE_SECRET, valueFrom: {secretKeyRef: {name: imroute, key: secret}}}
          ports:
            - {name: devices, containerPort: 9000}
            - {name: commands, containerPort: 8000}
          readinessProbe: # there is no liveness probe, because a restart brings no quorum back
            httpGet: {path: /readyz, port: commands}
            periodSeconds: 2
          lifecycle:
            preStop: {sleep: {seconds: 5}} # the Services stop sending connections here before SIGTERM comes
          resources:
            requests: {cpu: 250m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
---
# Where your back end sends commands. Devices outside the cluster need a load balancer for their port.
apiVersion: v1
kind: Service
metadata: {name: gateway, namespace: imroute}
spec:
  selector: {app: gateway}
  ports:
    - {name: devices, port: 9000}
    - {name: commands, port: 8000}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: gateway, namespace: imroute}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # without a quorum no pod is ready, and the budget would block every drain of a machine
  selector: {matchLabels: {app: gateway}}
