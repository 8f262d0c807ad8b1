// Package webhook is for a back end in Go that receives imroute's webhooks. [Verify] checks the signature of a
// request, and [Event] is one of the events in its body. The guide is docs/build/hooks.md#webhooks.
package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/textfile"
)

// Kinds of events.
const (
	Connected     = "connected"     // Client has a session, with Epoch
	Disconnected  = "disconnected"  // that session has ended; Reason is its close code, or node_lost
	Undeliverable = "undeliverable" // a message to Client was not delivered; Reason is its result
	// A message was stored for Client, who has no connection. Without Client: for a large group.
	Kept = "kept"
	// Something has changed in a stored conversation. Only back ends that name this kind get it.
	Change = "change"
	// Client has published an MQTT message to one of the topics that the node's configuration names.
	Publish = "publish"
)

// NodeLost is the reason for sessions whose node died. The leader reports them.
const NodeLost = "node_lost"

// Event is one thing that happened.
type Event struct {
	// ID is the same when any node reports the same thing again. Remember it to deduplicate events.
	ID      string     `json:"id"`
	Event   string     `json:"event"`
	Time    time.Time  `json:"time"` // on the clock of the reporting node
	Node    string     `json:"node"` // of the session; of Undeliverable: of the sender
	Client  string     `json:"client"`
	Tenant  string     `json:"tenant"`
	Epoch   wire.Epoch `json:"epoch,string,omitempty"` // rises with each session of a client
	Reason  string     `json:"reason,omitempty"`
	From    string     `json:"from,omitempty"`    // of Undeliverable and Kept: the sender
	Message string     `json:"message,omitempty"` // of Undeliverable and Kept: the message id

	// Of Kept only.
	Group   string `json:"group,omitempty"` // empty: the message went to the user
	Seq     uint64 `json:"seq,string,omitempty"`
	Text    string `json:"text,omitempty"`
	Payload []byte `json:"payload_b64,omitempty"` // in place of Text, if that is no text
	// Text or Payload has only the start of the message.
	Truncated bool `json:"truncated,omitempty"`
	// Messages that the user has not read, for the badge.
	Unread int `json:"unread,omitempty"`

	// Of Change only: as the HTTP API's feed has it.
	Change *admin.Change `json:"change,omitempty"`

	// Of Publish only.
	Publish *admin.PublishedMessage `json:"publish,omitempty"`
}

// Login describes the client in a request of the login webhook, as {"login":…}, and of the friends webhook, as
// {"friends_of":…}.
type Login struct {
	Client string `json:"client"`
	Tenant string `json:"tenant"`
	User   string `json:"user"` // Client without its device
	Node   string `json:"node"` // that the client connects to
}

// SignatureHeader carries "t=UNIX,v1=HEX": the second of sending, and the HMAC-SHA256 of that
// number, a dot and the body, under the secret.
const SignatureHeader = "Imroute-Signature"

// MinSecret is the shortest secret in characters.
const MinSecret = 16

// Sign returns the value of SignatureHeader.
func Sign(secret string, at time.Time, body []byte) string {
	t := strconv.FormatInt(at.Unix(), 10)
	return "t=" + t + ",v1=" + hex.EncodeToString(mac(secret, t, body))
}

func mac(secret, t string, body []byte) []byte {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte(t + "."))
	h.Write(body)
	return h.Sum(nil)
}

// ErrSignature means that the sender does not know the secret, or replays an old request.
var ErrSignature = errors.New("the signature is invalid")

// Verify checks the value of SignatureHeader against the received body, for back ends in Go. It
// refuses signatures further than tolerance from now, so that nobody can replay an old request. A
// tolerance of 0 accepts any time. The secret may be the content of the nodes' file, with its line
// end and its byte order mark, which UTF-16 needs.
func Verify(secret, header string, body []byte, now time.Time, tolerance time.Duration) error {
	if strings.TrimSpace(secret) == "" { // anybody could sign with it
		return fmt.Errorf("%w: the secret is empty", ErrSignature)
	}
	var t string
	var sums []string
	for part := range strings.SplitSeq(header, ",") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(part), "="); name {
		case "t":
			t = value
		case "v1":
			sums = append(sums, value)
		}
	}
	at, err := strconv.ParseInt(t, 10, 64)
	if err != nil || len(sums) == 0 {
		return fmt.Errorf("%w: want t=UNIX,v1=HEX", ErrSignature)
	}
	if tolerance > 0 && (at < now.Add(-tolerance).Unix() || at > now.Add(tolerance).Unix()) {
		return fmt.Errorf("%w: its time is %d", ErrSignature, at)
	}
	want := mac(secret, t, body)
	for _, sum := range sums {
		if got, err := hex.DecodeString(sum); err == nil && hmac.Equal(got, want) {
			return nil
		}
	}
	text, err := textfile.DecodeMarked([]byte(secret))
	if err != nil {
		return fmt.Errorf("%w: the secret: %w", ErrSignature, err)
	}
	if read := strings.TrimSpace(string(text)); len(read) >= MinSecret && read != secret {
		return Verify(read, header, body, now, tolerance)
	}
	return ErrSignature
}
