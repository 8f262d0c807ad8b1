package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"

	sdk "imroute/node/client"
)

// askedDevices is how many clients a back end chooses from.
const askedDevices = 64

// requestsTable compares a request over HTTP with a send over HTTP.
func requestsTable() table {
	return rateTable("requests", func() []rateRow {
		ask, send := callersOf(callDevices("requests", "ok")), callersOf(callDevices("messages", "delivered"))
		return []rateRow{
			{"`/v1/requests`, one caller", ask(1), "`/v1/messages`", send(1)},
			{fmt.Sprintf("`/v1/requests`, %d callers", callsAtOnce), ask(callsAtOnce), "`/v1/messages`", send(callsAtOnce)},
		}
	})
}

// callDevices connects clients that echo requests to all of three nodes. It returns a call of a random client through
// the first node, which must have that result.
func callDevices(path, result string) func(*rig) (operation, error) {
	payload, wanted := strings.Repeat("x", 128), fmt.Appendf(nil, `"result":%q`, result)
	return func(r *rig) (operation, error) {
		nodes, err := r.cluster(serverCount, 0)
		if err != nil {
			return nil, err
		}
		for i := range askedDevices {
			if err := r.echoingClient(nodes[i%len(nodes)], fmt.Sprint("device-", i)); err != nil {
				return nil, err
			}
		}
		return func(context.Context, int) error {
			answer, err := nodes[0].fetch(http.MethodPost, path, fields{"to": fmt.Sprint("device-", rand.IntN(askedDevices)), "payload": payload})
			if err == nil && !bytes.Contains(answer, wanted) {
				err = fmt.Errorf("/v1/%s has answered %.300s", path, answer)
			}
			return err
		}, nil
	}
}

func (r *rig) echoingClient(at node, id string) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	c, err := sdk.Dial(ctx, sdk.Config{Client: id, Addrs: []string{at.tcp}, OnMessage: func(m sdk.Message) {
		if _, isRequest := m.Deadline(); isRequest {
			m.Reply(m.Payload)
		}
	}})
	if err == nil {
		r.atStop(func() { _ = c.Close(context.Background()) })
	}
	return err
}
