# Settings of the imroute node on this machine. The keys are the flags of "imctl node start";
# "man imctl-node-start" lists them.
data: /var/lib/imroute/data

# As installed, the node founds a cluster of its own, which only programs on this machine can reach.
name: n1
bootstrap: true

# For a cluster of several machines, replace those two lines before the first start. Only name and
# advertise differ between the machines. Make the files readable by the group imroute.
# If this node has run already, keep its name, and follow "Grow and shrink a cluster" in the manual.
#
# name: a
# advertise: a.example.com
# join: [a.example.com:7900, b.example.com:7900, c.example.com:7900]
# cluster: chat
# secret-file: /etc/imroute/secret    # openssl rand -base64 24
# mesh: :7900
# client: :7901
# client-ws: :7902
# mqtt: :8883                         # only if clients speak MQTT
# admin: :7903
# admin-node-cert: true
# client-cert: /etc/imroute/client.crt
# client-key: /etc/imroute/client.key
