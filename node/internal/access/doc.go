// Package access is the policy: it answers who may send, join, read, watch and store. Every way in
// and out of a node asks it, so a rule is written once.
//
//	file       question                                  decided by
//	send.go    may a client send, publish, leave a will? token, private group, mute, announcements, hook
//	join.go    may it join, serve, subscribe, watch?     token, private group, the tenant's limit, hook
//	direct.go  may it get a message from any user?       token, a server, a device, whether it sees the sender
//	kinds.go   may it send to the id of a program?       the recorded kind, token, a server, ACL file
//	rooms.go   may a device publish to this topic?       the group's members, token, hook, ACL file
//	read.go    may it read what is stored or queued?     token, private group, hook
//	deliver.go may a message that has waited be written? private group, ACL file
//	acl.go     may an MQTT account write or get a topic? ACL file
//	mode.go    is a group open, or private?              its setting, the defaults, the feature level
//	grant.go   may it be there without being a member?   token, join hook, a server, a device
//	absent.go  may the back end act for a member?        private group, hook, the tokens of connected devices
//	table.go   is it banned, or blocked by a recipient?  ban, block
//	store.go   may the store take this?                  private group, quota, space on the disk
//
// A refusal is a *wire.Error for the client, and nil allows. Methods named May... decide by what
// the cluster knows. Methods named Screen... ask the back end's hook, and so may take seconds: a
// caller screens first, and asks the May method when the action is about to take effect.
//
// Back ends that use the HTTP API have no token and pass no hook or rule of a group. Blocks and the
// limits of the store apply to them too, because the router and the writer ask about those. What they read on a user's
// behalf needs MayActFor, which asks the hook itself.
//
// A session is checked when it enters a group: whoever is among a group's sessions gets its messages.
// Guard enforces a change of access on all nodes, and DESIGN.md says why no excluded user slips
// through, also not by a filter or a queue of MQTT.
package access
