package mqtt

import (
	"errors"
	"fmt"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/packet"
)

// refuse returns the error that ends the session with a reason code. Only the read goroutine may
// call it, or the login.
func (c *conn) refuse(reason packet.Reason, format string, args ...any) *wire.Error {
	c.refusal = reason
	return &wire.Error{Code: wire.ProtocolError, Text: fmt.Sprintf(format, args...)}
}

// violated is refuse for an error of package packet.
func (c *conn) violated(err error) *wire.Error {
	if bad, ok := errors.AsType[*packet.Error](err); ok {
		return c.refuse(bad.Reason, "%s", bad.Text)
	}
	return c.refuse(packet.MalformedPacket, "%v", err)
}

// endings has the reason codes for the end of a session, before and after the CONNACK.
var endings = map[wire.Code]struct{ connack, disconnect packet.Reason }{
	wire.Replaced:      {packet.ServerUnavailable, packet.SessionTakenOver},
	wire.Superseded:    {packet.ServerUnavailable, packet.SessionTakenOver},
	wire.AlreadyOnline: {packet.ClientIDNotValid, packet.SessionTakenOver},
	wire.Kicked:        {packet.Banned, packet.AdministrativeAction},
	wire.GroupClosed:   {packet.ServerUnavailable, packet.AdministrativeAction},
	wire.Left:          {packet.ServerUnavailable, packet.NotAuthorized},
	wire.IdleTimeout:   {packet.ServerUnavailable, packet.KeepAliveTimeout},
	wire.Draining:      {packet.UseAnotherServer, packet.UseAnotherServer},
	wire.LeaseLost:     {packet.ServerUnavailable, packet.UseAnotherServer},
	wire.ShuttingDown:  {packet.ServerUnavailable, packet.ServerShuttingDown},
	wire.BadToken:      {packet.BadUserNameOrPassword, packet.NotAuthorized},
	wire.TokenExpired:  {packet.BadUserNameOrPassword, packet.MaximumConnectTime},
	wire.Forbidden:     {packet.NotAuthorized, packet.NotAuthorized},
	wire.ProtocolError: {packet.ProtocolError, packet.ProtocolError},
	wire.TooLarge:      {packet.PacketTooLarge, packet.PacketTooLarge},
	wire.SlowReader:    {packet.QuotaExceeded, packet.QuotaExceeded},
	wire.Full:          {packet.QuotaExceeded, packet.QuotaExceeded},
	wire.Busy:          {packet.ServerBusy, packet.ServerBusy},
	wire.Overloaded:    {packet.ServerBusy, packet.ServerBusy},
}

func (c *conn) AppendKick(dst []byte, f *wire.Frame) []byte {
	ending, known := endings[f.Code]
	if !known {
		ending.connack, ending.disconnect = packet.ServerUnavailable, packet.UnspecifiedError
	}
	if f.Code == wire.ProtocolError && c.refusal.Failed() {
		ending.connack, ending.disconnect = c.refusal, c.refusal
	}
	text, others := readable(f.Text), ""
	if (f.Code == wire.Draining || f.Code == wire.LeaseLost) && c.via.Advertised {
		others = strings.Join(f.Addrs, " ")
	}
	switch {
	case c.version == 0:
		return dst
	case c.hello != nil && c.version == packet.V311 && isViolation(ending.connack):
		return dst
	case c.hello != nil:
		p := &packet.Connack{Reason: ending.connack, ReasonString: text, ServerReference: others}
		return c.encode(dst, p, &p.ReasonString, &p.ServerReference)
	case c.version == packet.V5:
		p := &packet.Disconnect{Reason: ending.disconnect, ReasonString: text, ServerReference: others}
		return c.encode(dst, p, &p.ReasonString, &p.ServerReference)
	}
	return dst
}

// isViolation reports whether MQTT 3.1.1 answers a CONNECT with this fault by just closing.
func isViolation(reason packet.Reason) bool {
	return reason == packet.MalformedPacket || reason == packet.ProtocolError || reason == packet.PacketTooLarge
}

// finalReason returns the reason code for a publish or a subscription that is refused and had no
// effect. It returns false if the outcome is in doubt, or another node may do better. The
// connection must then end, because only that makes a client try again.
func finalReason(code wire.Code) (packet.Reason, bool) {
	switch code {
	case wire.Forbidden, wire.GroupClosed:
		return packet.NotAuthorized, true
	case wire.Full, wire.Overloaded, wire.Refused, wire.TooLarge, wire.RateLimited:
		return packet.QuotaExceeded, true
	case wire.BadRequest:
		return packet.ImplementationError, true
	}
	return packet.UnspecifiedError, false
}

// problem returns the reason string for an acknowledgement.
func (c *conn) problem(text string) string {
	if c.noProblemInfo || text == "" {
		return ""
	}
	return readable(text)
}

// readable cuts a text to the length of a reason string. conn.encode replaces the characters that MQTT forbids.
func readable(text string) string { return text[:min(len(text), wire.MaxText)] }
