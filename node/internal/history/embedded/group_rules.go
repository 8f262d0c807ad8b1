package embedded

import "imroute/node/internal/history"

// Record implements history.Storage. A copy is lost and backed up together with the routing table, so it
// needs no record of that.
func (*member) Record([]history.Note) error { return nil }
