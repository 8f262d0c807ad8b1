package gateway

import (
	"time"

	"imroute/mesh/wire"
)

// hasValidTimeout refuses a message whose time-out is above the limit. A deadline passes, because it may include the
// way here, and depends on the client's estimate of this node's clock. The SDKs, which send deadlines, check their
// callers' time-outs themselves.
func (r *reader) hasValidTimeout(f *wire.Frame) bool {
	if f.TimeoutMS == 0 || wire.IsDeadline(f.TimeoutMS) {
		return true
	}
	why := wire.CheckTimeout(time.Duration(f.TimeoutMS)*time.Millisecond, len(f.Payload))
	if why != nil {
		r.refuse(f, wire.Frame{Code: why.Code, Text: why.Text})
	}
	return why == nil
}
