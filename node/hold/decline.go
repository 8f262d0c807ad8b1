package hold

import (
	"bytes"
	"encoding/binary"
	"errors"

	"imroute/node/client"
	"imroute/node/internal/transport/handover"
)

// Decline is Commit for a request whose answer is an error: see client.Message.Refuse. Each retry then gets that error too.
// After Refuse, an earlier attempt that arrives late could still succeed, although the caller was told that it has failed.
// For a stored message, Decline is Refuse, and saves nothing.
func (h *Held) Decline(m client.Message, state []byte, why error) error {
	if m.At != 0 {
		m.Refuse(why)
		return nil
	}
	fault, ok := errors.AsType[*client.Fault](why)
	if !ok {
		fault = &client.Fault{Code: client.FaultInternal, Text: why.Error()}
	}
	if running := h.running.Load(); running != nil && running.id == m.ID {
		running.declines.Store(true)
	}
	return h.commit(m, state, withFaultCode(max(fault.Code, 1), []byte(fault.Text)), nil)
}

func withFaultCode(code uint32, text []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte(handover.FaultMark), code), text...)
}

func storedAnswerOf(reply []byte) []byte {
	if bytes.HasPrefix(reply, []byte(handover.FaultMark)) {
		return withFaultCode(0, reply)
	}
	return reply
}

// sendStoredAnswer gives a request the answer that has been committed for it.
func sendStoredAnswer(m client.Message, stored []byte) {
	switch rest, isMarked := bytes.CutPrefix(stored, []byte(handover.FaultMark)); {
	case !isMarked || len(rest) < 4:
		m.Reply(stored)
	case binary.BigEndian.Uint32(rest) == 0:
		m.Reply(rest[4:])
	default:
		m.ReplyFault(&client.Fault{Code: binary.BigEndian.Uint32(rest), Text: string(rest[4:])})
	}
}
