package gateway

import (
	"math"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
	"imroute/node/internal/transport/slotmux"
)

// slotTerms has the values in which the slots of holders, fenced holders and Go programs differ. They are chosen once
// for each connection.
type slotTerms struct {
	front            *Front // names their transport; it has no listener
	mostSlots        int
	mostMessageBytes int64 // in the queues of all slots

	window          uint32 // the credit with which each slot begins; 0: its login names that
	creditPerFrame  int64  // what a deliver frame costs
	creditPerByte   int64  // what a byte of any frame costs. A whole chunk passes while any credit is left
	answersOvertake bool   // the holder returns no credit while the handler that has asked is waiting
	overdraws       bool   // a sealed slot needs no credit, because the holder learns of the move after the last message

	waitsForInbox bool // a full inbox slows the sender down, because its calls wait and do not fail
	acksInOrder   bool // an ack keeps its place after what the handler has sent
	dropsLate     bool // a frame for a slot that has ended gets no error
	movesAlone    bool // a goaway concerns one slot, and not its connection

	handover   *handoverTerms                   // nil: those of the connection
	firstLease time.Duration                    // in which the holder must ask for a lease: see fenced.go
	lost       func(slot uint32, why wire.Code) // precedes the fence of each slot
}

var (
	holderSlots  = &Front{Name: transportSlot}
	programSlots = &Front{Name: TransportProgram}
)

func holderTerms() slotTerms {
	return slotTerms{
		front: holderSlots, mostSlots: maxSlots, mostMessageBytes: mostMessageBytes, creditPerFrame: 1,
		firstLease: never, lost: func(uint32, wire.Code) {},
	}
}

func fencedTerms() slotTerms {
	t := holderTerms()
	t.answersOvertake, t.overdraws = true, true
	t.handover, t.firstLease = fencedHandover, handover.Lease
	return t
}

// programTerms allow no overdraft. What a program has no room for stays in the node, where its successor can get it.
func programTerms(p *program) slotTerms {
	return slotTerms{
		front: programSlots, mostSlots: math.MaxInt, mostMessageBytes: math.MaxInt64,
		window: slotmux.Window, creditPerByte: 1, answersOvertake: true,
		waitsForInbox: true, acksInOrder: true, dropsLate: true, movesAlone: true,
		firstLease: never, lost: p.lost,
	}
}
