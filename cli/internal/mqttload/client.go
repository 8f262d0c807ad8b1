// Package mqttload is the MQTT client of "imctl bench mqtt". It speaks the part of 3.1.1 that a
// load generator needs, which every broker supports.
//
// Generator and broker often share a machine, so the client is as cheap as possible: it allocates
// nothing per message, and writes all that has gathered at once. It never reconnects or resends.
package mqttload

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"imroute/cli/kit"
)

const (
	keepAlive = time.Minute
	// patience bounds each write, and each wait for an acknowledgement.
	patience = 30 * time.Second
	// lastPublishID is the highest packet identifier of a PUBLISH, and the most that can be in flight.
	lastPublishID = 1 << 15
	// A client that only idles or publishes gets a small read buffer.
	smallBuffer, largeBuffer = 512, 32 << 10
)

// Config describes a client.
type Config struct {
	ClientID           string
	UserName, Password string
	Persistent         bool // the broker keeps the session
	Window             int  // most publishes that await their acknowledgement; default 1

	// OnMessage is called for one message at a time. The payload is valid only during the call.
	OnMessage func(payload []byte)
}

// Client is one connection. Publish and Subscribe belong to one goroutine at a time.
type Client struct {
	// Fixed after construction.
	conn      net.Conn
	in        *bufio.Reader
	onMessage func([]byte)
	flying    chan struct{} // one element for each publish that awaits its acknowledgement
	granted   chan []byte   // return codes of a SUBACK; capacity 1
	wake      chan struct{} // out has bytes; capacity 1
	life      context.Context
	end       context.CancelCauseFunc
	loops     sync.WaitGroup

	lastID uint16 // owned by Publish

	mu  sync.Mutex
	out []byte // bounded by the caller's window, and by what the broker has in flight
}

var errClosed = errors.New("the client is closed")

// Start logs in over conn, which it owns from then on.
func Start(ctx context.Context, conn net.Conn, cfg Config) (*Client, error) {
	c := &Client{
		conn: conn, onMessage: cfg.OnMessage, flying: make(chan struct{}, min(max(cfg.Window, 1), lastPublishID)),
		granted: make(chan []byte, 1), wake: make(chan struct{}, 1),
	}
	size := largeBuffer
	if c.onMessage == nil {
		size, c.onMessage = smallBuffer, func([]byte) {}
	}
	c.in = bufio.NewReaderSize(conn, size)
	keep := context.AfterFunc(ctx, func() { _ = conn.Close() })
	err := c.login(cfg)
	if !keep() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	c.life, c.end = context.WithCancelCause(context.Background())
	c.loops.Go(func() { c.end(c.readLoop()) })
	c.loops.Go(func() {
		c.end(c.writeLoop())
		_ = conn.Close()
	})
	return c, nil
}

func (c *Client) login(cfg Config) error {
	if _, err := c.conn.Write(appendConnect(nil, cfg)); err != nil {
		return err
	}
	first, body, err := readPacket(c.in, nil)
	if err != nil {
		return fmt.Errorf("no CONNACK: %w", err)
	}
	return checkConnack(first, body)
}

// Err returns why the connection has ended, or nil.
func (c *Client) Err() error { return context.Cause(c.life) }

// Close sends DISCONNECT if it can, and waits for the client's goroutines.
func (c *Client) Close() {
	c.end(errClosed)
	giveUp := time.AfterFunc(time.Second, func() { _ = c.conn.Close() })
	defer giveUp.Stop()
	c.loops.Wait()
}

// Subscribe returns once the broker has granted the QoS for all filters.
func (c *Client) Subscribe(ctx context.Context, qos byte, filters ...string) error {
	c.queue(appendSubscribe(nil, qos, filters)...)
	select {
	case codes := <-c.granted:
		for i, filter := range filters {
			if i >= len(codes) || codes[i] != qos {
				return fmt.Errorf("the broker did not grant QoS %d for %s", qos, filter)
			}
		}
		return nil
	case <-c.life.Done():
		return c.Err()
	case <-ctx.Done():
		return fmt.Errorf("no SUBACK: %w", context.Cause(ctx))
	}
}

// Publish queues a message. With QoS 1 or 2 it first waits for room in the window.
func (c *Client) Publish(topic string, payload []byte, qos byte) error {
	if c.life.Err() != nil {
		return c.Err()
	}
	if qos > 0 {
		if err := c.awaitRoom(); err != nil {
			return err
		}
		c.lastID = c.lastID%lastPublishID + 1
	}
	c.mu.Lock()
	c.out = appendPublish(c.out, topic, payload, qos, c.lastID)
	c.mu.Unlock()
	kit.Wake(c.wake)
	return nil
}

func (c *Client) awaitRoom() error {
	select {
	case c.flying <- struct{}{}:
		return nil
	default: // only the slow path pays for a timer
	}
	select {
	case c.flying <- struct{}{}:
		return nil
	case <-c.life.Done():
		return c.Err()
	case <-time.After(patience):
		return fmt.Errorf("the broker acknowledged no publish within %v", patience)
	}
}

func (c *Client) queue(packet ...byte) {
	c.mu.Lock()
	c.out = append(c.out, packet...)
	c.mu.Unlock()
	kit.Wake(c.wake)
}

func (c *Client) writeLoop() error {
	ping := time.NewTicker(keepAlive / 2)
	defer ping.Stop()
	var batch []byte
	for c.life.Err() == nil {
		select {
		case <-c.wake:
		case <-ping.C:
			c.queue(pingreq, 0)
		case <-c.life.Done():
		}
		c.mu.Lock()
		batch, c.out = c.out, batch[:0]
		c.mu.Unlock()
		if err := c.write(batch); err != nil {
			return err
		}
	}
	return c.write([]byte{disconnect, 0})
}

func (c *Client) write(b []byte) error {
	if len(b) == 0 {
		return nil
	}
	_ = c.conn.SetWriteDeadline(time.Now().Add(patience)) // Write reports a broken connection
	_, err := c.conn.Write(b)
	return err
}

func (c *Client) readLoop() error {
	var buf []byte
	for {
		first, body, err := readPacket(c.in, buf)
		if err != nil {
			return fmt.Errorf("the connection ended: %w", err)
		}
		if err := c.handle(first, body); err != nil {
			return err
		}
		buf = body
	}
}

func (c *Client) handle(first byte, body []byte) error {
	switch {
	case first&0xF0 == publish:
		return c.receive(first>>1&3, body)
	case first == pingresp:
	case len(body) < 2:
		return errMalformed
	case first == puback, first == pubcomp:
		select {
		case <-c.flying:
		default:
		}
	case first == pubrec:
		c.queue(pubrel, 2, body[0], body[1])
	case first == pubrel:
		c.queue(pubcomp, 2, body[0], body[1])
	case first == suback:
		select {
		case c.granted <- append([]byte{}, body[2:]...):
		default:
		}
	default:
		return errMalformed
	}
	return nil
}

func (c *Client) receive(qos byte, body []byte) error {
	id, payload, err := splitPublish(qos, body)
	if err != nil {
		return err
	}
	c.onMessage(payload)
	switch qos {
	case 1:
		c.queue(puback, 2, id[0], id[1])
	case 2:
		c.queue(pubrec, 2, id[0], id[1])
	}
	return nil
}
