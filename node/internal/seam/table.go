package seam

import "imroute/mesh/wire"

// Table is what route.Table lacks.
type Table interface {
	// MaxPayload returns the largest payload that this node allows, in bytes.
	MaxPayload() int
}

// TableOf adapts a route.Table.
func TableOf(table any) Table { return Or[Table](table, plainTable{}) }

type plainTable struct{}

func (plainTable) MaxPayload() int { return wire.MaxPayload }
