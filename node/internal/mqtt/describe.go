package mqtt

import (
	"strings"

	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/routing"
	"imroute/node/internal/transport"
)

// This file has what operators learn about a connection beyond that which the router knows.

var (
	_ routing.Hider  = (*receipt)(nil)
	_ routing.Hider  = (*unanswered)(nil)
	_ routing.Queuer = (*publication)(nil)
)

// maxSentName bounds the bytes that a connection keeps of its user name, which may have 64 KiB.
const maxSentName = 255

// said is what outlives the CONNECT, beside the terms.
type said struct {
	userName string
	will     *transport.Will // nil: none
}

func (c *conn) keepConnect(hello *packet.Connect) {
	name := hello.UserName.Value
	if name == "" && hello.Will == nil {
		return
	}
	if len(name) > maxSentName {
		name = strings.ToValidUTF8(name[:maxSentName], "") + "…"
	}
	c.said = &said{userName: name}
	if w := hello.Will; w != nil {
		c.said.will = &transport.Will{Topic: w.Topic, Delay: w.Delay, Size: uint16(len(w.Payload)), QoS: w.QoS, Retain: w.Retain}
	}
}

// Terms describes the CONNECT.
func (c *conn) Terms() *transport.Terms {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.out.welcomed { // the login may still be writing these fields
		return nil
	}
	t := &transport.Terms{Version: c.version.String(), KeepAlive: c.keepAlive}
	if c.v31 {
		t.Version = "3.1"
	}
	if c.said != nil {
		t.UserName, t.Will = c.said.userName, c.said.will
	}
	return t
}

// OwnTopics returns the subscriptions to direct messages and to presence.
func (c *conn) OwnTopics() (topics []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for text := range c.subs.plain.All() {
		if isReserved(text) {
			topics = append(topics, text)
		}
	}
	return topics
}

// Queued tells a trace that a persistent session has the message.
func (p *publication) Queued() bool { return p.matched }
