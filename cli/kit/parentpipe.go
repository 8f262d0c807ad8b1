package kit

// This file has what "imctl dev" and the nodes that it starts with --parent-pipe agree on.

// ExitAddressInUse is the exit code of such a node if another process has one of its addresses.
const ExitAddressInUse = 98
