// Package cli is not for users. It is imctl: the one binary that is both imroute's server ("imctl
// node start", "imctl dev") and the tool to operate it.
//
// What it promises:
//
//   - Every command works from the flags, the environment and the context file alone. It touches
//     nothing but its IOStreams, the context file and the data folders that it is given.
//   - With --output json, every answer and every error is JSON.
//   - Exit codes are those of "imctl help exit-codes". An error says what to do next.
//   - No command takes longer than --timeout, unless it is meant to run until it is stopped.
//
// What it leaves to others: package node is the server, node/admin the admin API and its client,
// node/client the client protocol. This package decides nothing about routing.
//
// Package kit has what commands share: streams, output, the context file, errors, logins. The
// commands are in ops (operate a cluster), serve (run a node), dev (a cluster on this machine),
// talk (be a client), bench (measure) and deploy (print files for production). This package joins
// them. A file holds the commands of one group, or a large command alone.
package cli
