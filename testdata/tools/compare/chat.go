package main

import (
	"fmt"
	"time"

	"golang.org/x/net/websocket"
)

// chat is a client of imroute's JSON protocol, for one goroutine.
type chat struct {
	conn     *websocket.Conn
	requests int
	arrived  map[string]int // frames by type
}

type fields map[string]any

func loginChat(n node, id string, keep bool) (*chat, error) {
	conn, err := websocket.Dial("ws://"+n.ws+"/v1/ws", "imroute.v1.json", "http://"+n.ws)
	if err != nil {
		return nil, err
	}
	c := &chat{conn: conn, arrived: map[string]int{}}
	_ = conn.SetDeadline(time.Now().Add(patience))
	instance := fmt.Sprint(names.Add(1))
	err = websocket.JSON.Send(conn, fields{"type": "login", "version": 1, "client": id, "instance": instance, "attempt": "1", "keep": keep})
	if err == nil {
		err = c.readUntil("welcome", 1)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// close accepts nil.
func (c *chat) close() {
	if c != nil {
		_ = c.conn.Close()
	}
}

// request sends all frames, and then waits for their results.
func (c *chat) request(frames ...fields) error {
	_ = c.conn.SetDeadline(time.Now().Add(patience))
	for _, f := range frames {
		c.requests++
		f["id"] = fmt.Sprint(c.requests)
		if err := websocket.JSON.Send(c.conn, f); err != nil {
			return err
		}
	}
	return c.readUntil("result", c.requests)
}

func (c *chat) readUntil(kind string, total int) error {
	for c.arrived[kind] < total {
		var f struct{ Type, Reason, Text string }
		if err := websocket.JSON.Receive(c.conn, &f); err != nil {
			return err
		}
		if f.Type == "kick" || f.Type == "result" && f.Reason != "ok" && f.Reason != "stored" {
			return fmt.Errorf("%s: %s %s", f.Type, f.Reason, f.Text)
		}
		c.arrived[f.Type]++
	}
	return nil
}
