#!/bin/sh
# The startup script of a machine in a managed instance group of Google Cloud. docs/operate/autoscaling.md has the set-up.
meta() { curl -fs -H 'Metadata-Flavor: Google' "http://metadata.google.internal/computeMetadata/v1/instance/$1"; }

# shellcheck disable=SC2016 # the inner shell expands the variables
systemd-run --unit imroute-dns sh -c 'while :; do
  addresses=$(gcloud compute instances list --filter "name~^chat- AND status=RUNNING" --format "value(networkInterfaces[0].networkIP)") &&
    gcloud dns record-sets update nodes.example.internal. --zone internal --type A --ttl 10 --rrdatas "$(echo $addresses | tr " " ,)"
  sleep 60
done'

seconds=80
if [ "$(meta scheduling/preemptible)" = TRUE ]; then seconds=30; fi
imroute-setup "$(meta network-interfaces/0/ip)" "$(basename "$(meta zone)")" $seconds s3://acme-backups/chat
