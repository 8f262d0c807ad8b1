package gateway

import (
	"time"

	"imroute/mesh/wire"
)

// deadlineTolerance allows for the error in a client's idea of this node's clock.
const deadlineTolerance = time.Second

// hasValidTimeout refuses a message whose time-out is above the limit.
func (s *Session) hasValidTimeout(f *wire.Frame) bool {
	if int64(f.TimeoutMS) <= wire.MaxTimeout.Milliseconds() {
		return true
	}
	ms, _ := wire.TimeLeft(f.TimeoutMS, int64(clockField()))
	left := time.Duration(ms) * time.Millisecond
	if isDeadline := ms != f.TimeoutMS; isDeadline && left <= wire.MaxTimeout+deadlineTolerance {
		return true
	}
	why := wire.CheckTimeout(left, len(f.Payload))
	if why != nil {
		s.refuse(f, wire.Frame{Code: why.Code, Text: why.Text})
	}
	return why == nil
}
