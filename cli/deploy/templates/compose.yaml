# imroute [[.Version]] with Docker Compose: [[.Nodes]] nodes on this machine.
#
#   imctl deploy docker > Dockerfile      # and build the image as it says
#   openssl rand -base64 24 > secret
[[- with .Backup.Folder]]
#   install -d -m 700 -o 65532 [[.]]
[[- end]]
[[- if .Backup.S3]]
#   $EDITOR backup.env                    # AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=...
[[- end]]
#   docker compose up --detach --wait
#   docker compose exec n1 imctl cluster health
#
# Clients of this machine connect to 127.0.0.1:7901 without TLS. For others, put a proxy that
# encrypts in front of the ports.
[[- if .MQTT]]
#
# MQTT clients connect to 127.0.0.1:1883, and to the following ports for the other nodes.
[[- end]]
name: "[[.Name]]"

x-node: &node
  image: "[[.Image]]"
  entrypoint: # the same for every node and every start; only the names below differ
    - /usr/local/bin/imctl
    - node
    - start
    - --data=/home/nonroot/data
    - --cluster=[[.Name]]
    - --secret-file=/run/secrets/secret
    - --join=[[range $i := .Nodes]][[if $i]],[[end]]n[[inc $i]]:7900[[end]]
[[- if eq .Nodes 1]]
    - --bootstrap-expect=1
[[- end]]
    - --mesh=:7900
    - --client=:7901
    - --client-ws=:7902
[[- if .MQTT]]
    - --mqtt=:1883
[[- end]]
    - --admin=:7903
    - --admin-node-cert
    - --behind-tls-proxy
[[- range .Backup.Flags]]
    - --[[.Name]][[with .Value]]=[[.]][[end]]
[[- end]]
[[- if .Backup.S3]]
  env_file: [{path: backup.env, required: false}]
[[- end]]
  secrets: [secret]
  restart: unless-stopped
  stop_grace_period: 45s # a node that is stopped first moves its clients to the others
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits: {nofile: 200000}

services:
[[- range $i := .Nodes]]
  n[[inc $i]]:
    <<: *node
    hostname: n[[inc $i]]
    command: [--name=n[[inc $i]], --advertise=n[[inc $i]]]
    volumes: ["n[[inc $i]]:/home/nonroot"[[with $.Backup.Folder]], "[[.]]:[[.]]"[[end]]]
    ports: ["127.0.0.1:79[[$i]]1:7901", "127.0.0.1:79[[$i]]2:7902"[[if $.MQTT]], "127.0.0.1:[[add 1883 $i]]:1883"[[end]]]
[[- end]]

volumes:
[[- range $i := .Nodes]]
  n[[inc $i]]:
[[- end]]

secrets:
  secret:
    file: ./secret # readable by user 65532
