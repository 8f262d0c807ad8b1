// Package discover lets nodes on one LAN find each other by a cluster name and a shared secret. They also
// agree on the node that founds the cluster.
//
// Every node announces its state a few times a second by UDP multicast: seeking, founding, or
// member. Each announcement has an HMAC. Its key is derived from secret and name by Argon2id, which
// makes guessing expensive. An announcement also names the processes that its sender hears. If it
// names this process, it was made during this process's life, so it is no replay of an old one.
//
// Without multicast, a node announces itself to the addresses that it lists and to those from which it hears. Seekers
// introduce each other, so it is enough if all list the same node.
//
// A seeking node founds a cluster only if all of this is true for a whole waiting time:
//
//   - neither it nor a seeker that it hears has ever seen a member, and no node is founding,
//   - every listed node has answered, unless the operator has named a number,
//   - it has heard the same seekers, and each of them, itself included, hears exactly these,
//   - they are as many as the largest number that any of them expects,
//   - it has the lowest node id of them, and
//   - it has heard its own announcements, so its way to the network is open.
//
// From then on it announces that it founds, and the others join it. Two nodes that hear each other
// at least once in each waiting time cannot both do this: see book.decide.
//
// Two parts of a network that do not hear each other are two networks, and found two clusters. To
// prevent that, let the nodes expect more than half of all nodes. When two such clusters meet
// later, their members see each other, and package cluster stops one of them.
//
// Joining itself uses package mesh. A member announces the hash of its cluster's CA, and both sides
// derive the same join token from the secret.
package discover
