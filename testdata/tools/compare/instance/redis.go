package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
)

// onRedis has a key for each device, whose value names the channel of its instance. A command for a device of
// the caller's own instance needs only the look-up.
type onRedis struct {
	client  rueidis.Client
	channel string
	last    atomic.Uint64
	waiting sync.Map // the channel for the answer, by the number of the command
}

// A message begins with the index of the caller's instance, or with isAnswer, and then has the number of the command.
const (
	isAnswer = 255
	headSize = 1 + 8
)

const requestTimeout = 5 * time.Second

func channelOf(index int) string { return fmt.Sprint("instance-", index) }

func startRedis(ctx context.Context) (gateway, error) {
	// Without its cache, the client sees each move of a device, as a linearizable read does.
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{*redis}, DisableCache: true})
	if err != nil {
		return nil, err
	}
	g := &onRedis{client: client, channel: channelOf(*index)}
	subscriber, _ := client.Dedicate() // until the process exits
	subscriber.SetPubSubHooks(rueidis.PubSubHooks{OnMessage: func(m rueidis.PubSubMessage) { g.receive(ctx, []byte(m.Message)) }})
	return g, subscriber.Do(ctx, subscriber.B().Subscribe().Channel(g.channel).Build()).Error()
}

func (g *onRedis) receive(ctx context.Context, m []byte) {
	if m[0] != isAnswer {
		caller := channelOf(int(m[0]))
		m[0] = isAnswer
		go g.publish(ctx, caller, m) // the caller notices a missing answer
	} else if answer, ok := g.waiting.Load(binary.BigEndian.Uint64(m[1:])); ok {
		answer.(chan []byte) <- m[headSize:]
	}
}

func (g *onRedis) publish(ctx context.Context, channel string, m []byte) error {
	return g.client.Do(ctx, g.client.B().Publish().Channel(channel).Message(rueidis.BinaryString(m)).Build()).Error()
}

func (g *onRedis) attach(ctx context.Context, device string) error {
	return g.client.Do(ctx, g.client.B().Set().Key(device).Value(g.channel).Build()).Error()
}

func (g *onRedis) where(ctx context.Context, device string) (string, error) {
	return g.client.Do(ctx, g.client.B().Get().Key(device).Build()).ToString()
}

func (g *onRedis) request(ctx context.Context, device string, command []byte) ([]byte, error) {
	channel, err := g.where(ctx, device)
	if err != nil || channel == g.channel {
		return command, err
	}
	number, answer := g.last.Add(1), make(chan []byte, 1)
	g.waiting.Store(number, answer)
	defer g.waiting.Delete(number)
	m := binary.BigEndian.AppendUint64(append(make([]byte, 0, headSize+len(command)), byte(*index)), number)
	if err := g.publish(ctx, channel, append(m, command...)); err != nil {
		return nil, err
	}
	select {
	case payload := <-answer:
		return payload, nil
	case <-time.After(requestTimeout):
		return nil, errors.New("no answer in time")
	}
}
