package admin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	"imroute/mesh/wire"
	"imroute/node/textfile"
)

// Values of ExportLine.Type. Later releases may add some.
const (
	ExportTypeUser             = "user"  // the first line
	ExportTypeState            = "state" // of one of the user's ids
	ExportTypeBlock            = "block"
	ExportTypeBan              = "ban"
	ExportTypeGroupRule        = "group_rule"
	ExportTypeConversation     = "conversation"
	ExportTypeMembership       = "membership"
	ExportTypeMessage          = "message"
	ExportTypeScheduled        = "scheduled" // by the user; the message has its due time
	ExportTypeJob              = "job"       // for the user's id, and not done
	ExportTypeMQTTSession      = "mqtt_session"
	ExportTypeMQTTSubscription = "mqtt_subscription"
	ExportTypeMQTTWill         = "mqtt_will"
	ExportTypeMQTTQueued       = "mqtt_queued"    // for one of the user's sessions
	ExportTypeMQTTPublished    = "mqtt_published" // by the user, and retained or queued for anybody
	ExportTypeEnd              = "end"            // the last line of a complete export
	ExportTypeError            = "error"          // the last line of one that has failed
)

// ExportLine is one line of all that is stored of a user. Its type says which fields it has.
type ExportLine struct {
	Type     string    `json:"type"`
	User     string    `json:"user,omitempty"`
	Tenant   string    `json:"tenant,omitempty"`
	LastSeen time.Time `json:"last_seen,omitzero"`

	Kind   wire.Kind `json:"kind,omitzero"`         // user or group
	With   string    `json:"with,omitempty"`        // the other user, or the group
	After  uint64    `json:"after,string,omitzero"` // a membership covers the messages after this one
	Until  uint64    `json:"until,string,omitzero"` // up to this one, if it has ended
	Left   bool      `json:"left,omitzero"`         // it has ended
	Muted  bool      `json:"muted,omitzero"`        // the user may not write to the group
	Writer bool      `json:"writer,omitzero"`       // the user may write its announcements

	Conversation *Conversation  `json:"conversation,omitempty"`
	Message      *StoredMessage `json:"message,omitempty"`
	Ban          *Ban           `json:"ban,omitempty"`

	StateB64 *string `json:"state_b64,omitzero"` // what a Go program has saved for the client, in base64

	Client string           `json:"client,omitempty"` // whose MQTT session or state it is
	Filter string           `json:"filter,omitempty"` // of a subscription
	QoS    uint32           `json:"qos,omitzero"`     // of a subscription
	MQTT   *RetainedMessage `json:"mqtt,omitempty"`   // any MQTT message

	Reason string `json:"reason,omitempty"` // why the export has failed
}

// exportSilence is how long a node may search for the next line of an export.
const exportSilence = 10 * time.Minute

// maxExportLine has space for an MQTT message of 16 MiB, each of whose bytes JSON may write as six.
const maxExportLine = 128 << 20

// ExportUser writes all that is stored of a user to w, as one ExportLine in JSON per line. It returns nil
// only if the export is complete. ClientConfig.Timeout applies only to its beginning.
func (c *Client) ExportUser(ctx context.Context, user wire.ClientID, w io.Writer) error {
	s, err := c.open(ctx, withQuery(userPath(user, "/export"), "tenant", user.Tenant))
	if err != nil {
		return err
	}
	defer s.Close()
	silence := time.AfterFunc(exportSilence, func() { s.stop(context.DeadlineExceeded) })
	defer silence.Stop()
	body := textfile.NewItemReader(s, maxExportLine)
	for lines := json.NewDecoder(body); ; silence.Reset(exportSilence) {
		body.Next()
		line, last, err := nextExportLine(lines)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return Errorf(StatusUnavailable, "the export is incomplete: %v", err).WithHint("export again")
		}
		if _, err := w.Write(append(line, '\n')); err != nil || last {
			return err
		}
	}
}

// nextExportLine returns a line as it is, so that the fields of a later release stay.
func nextExportLine(lines *json.Decoder) (line json.RawMessage, last bool, err error) {
	if err := lines.Decode(&line); err != nil {
		return nil, false, err
	}
	var head struct{ Type, Reason string }
	if err = json.Unmarshal(line, &head); head.Type == ExportTypeError {
		err = errors.New(head.Reason)
	}
	return line, head.Type == ExportTypeEnd, err
}
