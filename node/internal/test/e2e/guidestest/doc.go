// Package guidestest runs the commands of the operators' guides as they are written.
//
// Each story has a network of its own with a name server, and hosts made of network, mount and UTS
// namespaces. Nodes run as a service user. The scripts in testdata/bin stand in for ssh, scp,
// systemctl and kubectl: they follow the printed files, but apply none of their sandboxing.
package guidestest
