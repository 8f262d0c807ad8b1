package durable

import "imroute/node/hold"

// ShareWrites is a change for Declare. It lets the calls to one busy id share their writes, and is for a type whose methods do
// nothing outside the cluster: see hold.Kind.ShareWrites.
func ShareWrites(kind *hold.Kind) { kind.ShareWrites = true }
