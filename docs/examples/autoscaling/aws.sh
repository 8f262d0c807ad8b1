#!/bin/sh
# Runs at each boot of a machine in an AWS Auto Scaling group. docs/operate/autoscaling.md has the set-up.
meta() {
  token=$(curl -fsX PUT -H 'X-aws-ec2-metadata-token-ttl-seconds: 60' http://169.254.169.254/latest/api/token)
  curl -fs -H "X-aws-ec2-metadata-token: $token" "http://169.254.169.254/latest/meta-data/$1"
}
hook() { aws autoscaling "$@" --auto-scaling-group-name chat --instance-id "$(meta instance-id)"; }
ending() { [ "$(meta autoscaling/target-lifecycle-state)" = Terminated ] || meta spot/instance-action; }

while :; do
  records=$(aws ec2 describe-instances --output json --query 'Reservations[].Instances[].{Value: PrivateIpAddress}' \
    --filters Name=tag:aws:autoscaling:groupName,Values=chat Name=instance-state-name,Values=running) &&
    aws route53 change-resource-record-sets --hosted-zone-id YOUR_ZONE_ID --change-batch '{"Changes": [{"Action": "UPSERT",
      "ResourceRecordSet": {"Name": "nodes.example.internal", "Type": "A", "TTL": 10, "ResourceRecords": '"$records"'}}]}'
  sleep 60
done > /dev/null &

imroute-setup "$(meta local-ipv4)" "$(meta placement/availability-zone)" 7000 s3://acme-backups/chat || exit

# The launch hook: wait until an old machine may go.
until ending || curl -fsk 'https://localhost:7903/readyz?rollout'; do
  hook record-lifecycle-action-heartbeat --lifecycle-hook-name join
  sleep 10
done
hook complete-lifecycle-action --lifecycle-hook-name join --lifecycle-action-result CONTINUE

# The termination hook: a voter without a successor exits with 7, runs on, and tries again.
until ending; do sleep 5; done
while systemctl stop imroute; [ "$(systemctl show --property ExecMainStatus --value imroute)" = 7 ]; do
  systemctl start imroute
  sleep 60
done
until hook complete-lifecycle-action --lifecycle-hook-name leave --lifecycle-action-result CONTINUE; do sleep 10; done
