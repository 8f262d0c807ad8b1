package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// exampleNode starts a fake node that passes messages between its clients. It stores messages as if
// there were one conversation.
func exampleNode() (addr string, stop func()) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	clients := map[string]net.Conn{}
	var stored []wire.Frame
	say := func(to net.Conn, f wire.Frame) { to.Write(wire.AppendFrame(nil, &f)) }
	serve := func(conn net.Conn) {
		defer conn.Close()
		r := wire.NewFrameReader(conn, 0)
		var f, who wire.Frame
		for r.Next(&f) == nil && f.Type != wire.TypeBye {
			mu.Lock()
			switch f.Type {
			case wire.TypeLogin:
				who = *f.Clone()
				clients[who.Client] = conn
				say(conn, wire.Frame{Type: wire.TypeWelcome, Revision: wire.NodeRevision, Epoch: 1, Resume: 1, Node: "n1", IdleMS: 30000, MaxPayload: wire.MaxPayload})
			case wire.TypeSync, wire.TypeFetch:
				for _, m := range stored {
					if f.Type == wire.TypeFetch && m.Seq < f.Before {
						m.Type, m.Re = wire.TypeEntry, f.ID
						say(conn, m)
					} else if f.Type == wire.TypeSync && m.At > f.At && m.To == who.Client {
						say(conn, m)
					}
				}
				say(conn, wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.OK})
			case wire.TypeMark:
				say(conn, wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.OK})
			case wire.TypeSend:
				if n := uint64(len(stored)) + 1; f.Keep != 0 {
					m := *f.Clone()
					m.Type, m.From, m.Instance, m.Epoch, m.Seq, m.At = wire.TypeDeliver, who.Client, who.Instance, 1, n, n
					stored = append(stored, m)
					say(conn, wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.Stored, Seq: n, At: n})
				} else if to := clients[f.To]; to == nil {
					say(conn, wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.Offline})
				} else {
					say(to, wire.Frame{Type: wire.TypeDeliver, From: who.Client, Instance: who.Instance, ID: f.ID, Epoch: 1, Payload: f.Payload})
					say(conn, wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.Delivered, Node: "n1"})
				}
			}
			mu.Unlock()
		}
	}
	wg.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { serve(conn) })
		}
	})
	return ln.Addr().String(), func() { ln.Close(); wg.Wait() }
}

func Example() {
	addr, stop := exampleNode()
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	c, err := client.Dial(ctx, client.Config{Addrs: []string{addr}, Client: "alice"})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close(ctx)

	res, err := c.Send(ctx, "alice", []byte("note to self"))
	fmt.Println(res.Code, "by", res.Owner, err)

	msg, err := c.Receive(ctx)
	fmt.Printf("%s: %s, %v\n", msg.From, msg.Payload, err)

	_, err = c.Send(ctx, "bob", []byte("hello"), client.WithTimeout(10*time.Second))
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		fmt.Println("bob is", refused.Code)
	}
	// Output:
	// delivered by n1 <nil>
	// alice: note to self, <nil>
	// bob is offline
}

func ExampleClient_SendAsync() {
	addr, stop := exampleNode()
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()

	received := make(chan string, 3)
	c, err := client.Dial(ctx, client.Config{
		Addrs: []string{addr}, Client: "alice",
		OnMessage: func(m client.Message) { received <- string(m.Payload) },
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close(ctx)

	results := make(chan client.Result, 3)
	for _, word := range []string{"one", "two", "three"} {
		if _, err := c.SendAsync("alice", []byte(word), wire.AckOwner, 0, func(r client.Result) { results <- r }); err != nil {
			fmt.Println(err) // ErrOverloaded: wait for results
		}
	}
	for range 3 {
		fmt.Println(<-received, (<-results).Code)
	}
	// Output:
	// one delivered
	// two delivered
	// three delivered
}
