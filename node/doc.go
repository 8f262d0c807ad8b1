// Package node is one server of a cluster. It makes the parts, joins them and takes them down.
//
// Start with node.go. Open makes the parts in order, with the reason for the order. Close takes
// them down in reverse. Each part has a package of its own:
//
//   - own decides which ids this node may deliver to.
//   - route brings messages to these ids and to other nodes.
//   - internal/session carries out what connected clients ask for.
//   - internal/access is the policy: it decides who may do what.
//   - lead has the duties of the leader.
//   - quorum sends requests to the leader.
//   - hold lets the program around the node hold ids. docs/build/go-programs.md is the guide.
//
// docs/develop/architecture.md shows how the parts work together.
package node
