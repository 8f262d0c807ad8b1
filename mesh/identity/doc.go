// Package identity is not for users. It says who the nodes of a cluster are.
//
// Each cluster has one certificate authority (CA). The CA signs a certificate for each node. A node
// certificate names the cluster and the node in a URI: imroute://<cluster>/node/<node>.
//
// A node without certificate joins with a Token. The token proves two things: to the cluster, that
// the node may join; to the node, that a server belongs to the right cluster.
//
// The package does no I/O and stores nothing.
package identity
