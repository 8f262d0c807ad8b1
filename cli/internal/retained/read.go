// Package retained reads the retained messages of another broker, as a client of MQTT 5.
//
// MQTT does not say when the last retained message has been sent. The reader takes it as sent once the
// broker has been quiet for a moment and has then answered a ping, which cannot overtake a message.
package retained

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eclipse/paho.golang/packets"
)

const (
	keepAlive = time.Minute
	// quiet is how long the broker must have sent no retained message. Some look them up in the background.
	quiet = time.Second
	// maxBytes bounds the messages of one run, which are all kept in memory.
	maxBytes = 1 << 30

	systemTopics = "$SYS/"
	countTopic   = "$SYS/broker/retained messages/count"
)

// Broker says where and how to log in.
type Broker struct {
	Addr           string      // HOST:PORT
	TLS            *tls.Config // nil: plain TCP
	User, Password string
	ClientID       string        // default: a random one
	Patience       time.Duration // the longest silence of the broker
}

// Message is a retained message, and when it arrived. Its expiry interval counts from then.
type Message struct {
	*packets.Publish
	Arrived time.Time
}

// Result has the messages outside $SYS, ordered by topic.
type Result struct {
	Messages []Message

	// Counted is how many retained messages the broker says it has outside $SYS, or -1. A broker silently
	// leaves out what the user may not read, and what does not fit into the client's queue.
	Counted int
}

// Read returns the retained messages that match one of the filters.
func Read(ctx context.Context, b Broker, filters []string) (Result, error) {
	dialer := &net.Dialer{Timeout: b.Patience}
	dial := dialer.DialContext
	if b.TLS != nil {
		host, _, _ := net.SplitHostPort(b.Addr) // dial reports a faulty address
		dial = (&tls.Dialer{NetDialer: dialer, Config: acceptCommonName(b.TLS, host)}).DialContext
	}
	conn, err := dial(ctx, "tcp", b.Addr)
	if err != nil {
		return Result{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()

	patient := patientConn{conn, b.Patience}
	r := &reader{in: bufio.NewReaderSize(patient, 64<<10), out: bufio.NewWriter(patient), got: map[string]Message{}}
	if err = r.login(b); err == nil {
		err = r.collect(filters)
	}
	if ctx.Err() != nil {
		return Result{}, context.Cause(ctx)
	}
	if err != nil {
		return Result{}, err
	}
	r.send(&packets.Disconnect{Properties: &packets.Properties{}})
	_ = r.out.Flush() // all messages are here
	return r.result(), nil
}

// patientConn waits as long as there is progress.
type patientConn struct {
	net.Conn
	patience time.Duration
}

func (c patientConn) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(c.patience)) // Read reports a broken connection
	return c.Conn.Read(b)
}

func (c patientConn) Write(b []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(c.patience)) // likewise
	return c.Conn.Write(b)
}

type reader struct {
	in  *bufio.Reader
	out *bufio.Writer

	got   map[string]Message
	bytes int
	news  time.Time // of the SUBACK or the last retained message

	pings  int // that are not answered
	pinged time.Time
}

// send queues a packet. The next flush reports an error.
func (r *reader) send(p io.WriterTo) { _, _ = p.WriteTo(r.out) }

func (r *reader) next() (packets.Packet, error) {
	if r.in.Buffered() == 0 {
		if err := r.out.Flush(); err != nil {
			return nil, err
		}
	}
	p, err := packets.ReadPacket(r.in)
	if err != nil {
		return nil, err
	}
	return p.Content, nil
}

func (r *reader) login(b Broker) error {
	if b.ClientID == "" {
		b.ClientID = "imctl-import-" + rand.Text()[:8]
	}
	r.send(&packets.Connect{
		ProtocolName: "MQTT", ProtocolVersion: 5, ClientID: b.ClientID, CleanStart: true, KeepAlive: uint16(keepAlive.Seconds()),
		UsernameFlag: b.User != "", Username: b.User, PasswordFlag: b.Password != "", Password: []byte(b.Password),
		// Mosquitto queues all matches at once, and drops those beyond this number plus max_queued_messages.
		Properties: &packets.Properties{ReceiveMaximum: new(uint16(math.MaxUint16))},
	})
	p, err := r.next()
	if err != nil {
		return fmt.Errorf("no answer in MQTT 5, which Mosquitto speaks since 1.6; does the port need TLS? %w", err)
	}
	ack, is := p.(*packets.Connack)
	switch {
	case !is:
		return errors.New("the answer is no CONNACK; is this the port for MQTT?")
	case ack.ReasonCode != 0:
		return fmt.Errorf("the login was refused: %s", reason(ack.ReasonCode))
	}
	return nil
}

func (r *reader) collect(filters []string) error {
	subscribe := &packets.Subscribe{PacketID: 1, Properties: &packets.Properties{}}
	subscribe.Subscriptions = []packets.SubOptions{{Topic: systemTopics + "#"}}
	for _, filter := range filters {
		// With QoS 2, each message comes with its own QoS. Live messages come without the retain flag.
		subscribe.Subscriptions = append(subscribe.Subscriptions, packets.SubOptions{Topic: filter, QoS: 2})
	}
	r.send(subscribe)
	r.pinged = time.Now()
	for {
		p, err := r.next()
		if err != nil {
			return fmt.Errorf("the connection ended after %d messages: %w", len(r.got), err)
		}
		switch p := p.(type) {
		case *packets.Suback:
			err = checkGranted(filters, p.Reasons)
			r.news = time.Now()
			r.ping()
		case *packets.Publish:
			err = r.take(p)
		case *packets.Pubrel:
			r.send(&packets.Pubcomp{PacketID: p.PacketID, Properties: &packets.Properties{}})
		case *packets.Pingresp:
			if r.pings--; r.pings > 0 || r.news.IsZero() {
				continue
			}
			if r.pinged.Sub(r.news) >= quiet {
				return nil
			}
			<-time.After(quiet / 20)
			r.ping()
		case *packets.Disconnect:
			err = fmt.Errorf("the broker closed the connection: %s", reason(p.ReasonCode))
		}
		if err != nil {
			return err
		}
		if time.Since(r.pinged) > keepAlive/10 { // the broker may have shortened the keep-alive
			r.ping()
		}
	}
}

func (r *reader) ping() {
	r.send(&packets.Pingreq{})
	r.pings++
	r.pinged = time.Now()
}

// checkGranted checks a SUBACK. Its first code is for $SYS, which the reader can do without.
func checkGranted(filters []string, codes []byte) error {
	if len(codes) != 1+len(filters) {
		return errors.New("the broker sent a malformed SUBACK")
	}
	for i, code := range codes[1:] {
		if code > 2 {
			return fmt.Errorf("the subscription to %q was refused: %s", filters[i], reason(code))
		}
	}
	return nil
}

func (r *reader) take(p *packets.Publish) error {
	switch p.QoS {
	case 1:
		r.send(&packets.Puback{PacketID: p.PacketID, Properties: &packets.Properties{}})
	case 2:
		r.send(&packets.Pubrec{PacketID: p.PacketID, Properties: &packets.Properties{}})
	}
	if _, known := r.got[p.Topic]; known || !p.Retain || len(p.Payload) == 0 {
		return nil
	}
	const overhead = 500
	if r.bytes += overhead + len(p.Topic) + len(p.Payload); r.bytes > maxBytes {
		return errors.New("the messages take more than 1 GiB: copy them in parts, with --filter")
	}
	r.news = time.Now()
	r.got[p.Topic] = Message{p, r.news}
	return nil
}

func (r *reader) result() Result {
	result := Result{Counted: -1}
	for _, topic := range slices.Sorted(maps.Keys(r.got)) {
		if !strings.HasPrefix(topic, systemTopics) {
			result.Messages = append(result.Messages, r.got[topic])
		}
	}
	if m, ok := r.got[countTopic]; ok {
		if all, err := strconv.Atoi(string(m.Payload)); err == nil { // Mosquitto counts those of $SYS too
			result.Counted = max(0, all-(len(r.got)-len(result.Messages)))
		}
	}
	return result
}

func reason(code byte) string {
	switch code {
	case 0x01, 0x84:
		return "the broker does not speak MQTT 5"
	case 0x85:
		return "the client id is not allowed"
	case 0x86:
		return "wrong user name or password"
	case 0x87:
		return "not authorized"
	case 0x8F:
		return "the filter is invalid"
	}
	return fmt.Sprintf("reason code 0x%02X", code)
}
