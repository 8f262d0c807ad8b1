package admin

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"time"

	"imroute/mesh/wire"
)

// Request is a message whose sender waits for the reply. It is never stored.
type Request struct {
	From   string `json:"from,omitempty"` // the sender that the recipient sees, and must be allowed to send to; default api
	Tenant string `json:"tenant,omitempty"`
	// The kind of "to": client (default) or service. A client id without a device reaches all devices of that user,
	// and the first reply counts.
	Kind       string  `json:"kind,omitempty"`
	To         string  `json:"to"`
	Payload    *string `json:"payload,omitzero"`     // text; any other JSON value is sent as its text
	PayloadB64 *string `json:"payload_b64,omitzero"` // bytes in standard base64, padded
	TimeoutMS  uint32  `json:"timeout_ms,omitzero"`  // how long to wait for the reply; 0: 5000
	// Any text that names this request of the sender "from". An id that commits its replies carries it out once, and
	// gives a retry within 24 hours the same reply. A retry with another payload is refused, and so is a key for any other
	// recipient. Without "from", the key is shared with all servers. The header Idempotency-Key may carry it
	// instead.
	Key string `json:"key,omitempty"`
	// If it is unknown after a failure whether the client received the request, the result is unknown, and the request
	// is not given to the id's next holder. A request to a service is never retried.
	Once bool `json:"once,omitzero"`
}

// Reply is the end of a request. Every outcome has HTTP status 200.
type Reply struct {
	// ok: the recipient has replied. refused: its handler has failed, see "fault". After offline, unavailable and
	// overloaded, no handler has started the request. After timeout and unknown, it may have been handled.
	Result     string    `json:"result"`
	Code       wire.Code `json:"code"`                 // the same as a number
	Payload    *string   `json:"payload,omitzero"`     // with ok: the reply, if it is UTF-8
	PayloadB64 *string   `json:"payload_b64,omitzero"` // with ok: any other reply, in standard base64
	Fault      uint32    `json:"fault,omitzero"`       // the error number that the handler has answered with
	Text       string    `json:"text,omitempty"`       // the text of the fault, or why there is no reply
	From       string    `json:"from,omitempty"`       // the client that has answered
	ID         string    `json:"id"`                   // of the request, as its recipient sees it
	RTTUS      uint32    `json:"rtt_us"`               // duration in microseconds
}

// Bytes returns the payload of a reply with the result ok. For any other result, the error is a *wire.Error with its
// code and text.
func (r Reply) Bytes() ([]byte, error) {
	switch {
	case r.Code != wire.OK:
		return nil, &wire.Error{Code: r.Code, Text: r.Text}
	case r.PayloadB64 != nil:
		return base64.StdEncoding.DecodeString(*r.PayloadB64)
	case r.Payload != nil:
		return []byte(*r.Payload), nil
	}
	return nil, nil
}

// Request sends a request to a client, a held id or a service, and waits for the reply. An outcome such as offline is
// a result and no error: see Reply.Bytes. If ctx ends first, the request is cancelled.
//
// Request tries another node only if the first has not taken the request. After an error with StatusUnreachable or
// StatusTimeout, the request may have been handled, so only one with a Key is safe to retry.
func (c *Client) Request(ctx context.Context, q Request) (Reply, error) {
	if _, ok := ctx.Deadline(); !ok {
		wait := cmp.Or(time.Duration(q.TimeoutMS)*time.Millisecond, DefaultSendTimeout)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, wait+c.cfg.Timeout)
		defer cancel()
	}
	var reply Reply
	err := c.do(ctx, call{method: http.MethodPost, path: "/v1/requests", in: q, out: &reply, once: true})
	return reply, err
}
