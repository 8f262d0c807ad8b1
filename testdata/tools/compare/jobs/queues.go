package main

import (
	"context"
	"fmt"
	"imroute/node"
	"imroute/node/client"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const storeTimeout = 30 * time.Second

// startImroute has an id for each key.
func startImroute(ctx context.Context, do func(job []byte)) (storing, error) {
	all := strings.Split(*meshes, ",")
	n, err := node.Start(ctx, node.Config{
		Name: fmt.Sprint("instance-", *index), Data: *data, Mesh: node.Bind{Bind: all[*index]}, Join: all,
		Discover: node.Discover{Cluster: "compare", Secret: "only for a comparison on loopback"},
	}, nil)
	if err != nil {
		return nil, err
	}
	open := func(context.Context, *node.Held) (node.Handler, error) {
		return node.Handler{Message: func(m node.Message) { do(m.Payload) }}, nil
	}
	return func(ctx context.Context, key string, job []byte) error {
		_, err := n.Send(ctx, "job-"+key, job, client.Keep(), client.WithTimeout(storeTimeout))
		return err
	}, n.Declare(ctx, node.Kind{Pattern: "job-*", Sync: &node.Sync{}, Open: open})
}

// startJetStream has all instances share one consumer, which keeps no order for a key. Acknowledgements are not awaited.
func startJetStream(ctx context.Context, do func(job []byte)) (storing, error) {
	conn, err := nats.Connect("nats://" + strings.Split(*servers, ",")[*index])
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(storeTimeout))
	if err != nil {
		return nil, err
	}
	consumer, err := createQueue(ctx, js)
	for end := time.Now().Add(storeTimeout); err != nil && time.Now().Before(end); consumer, err = createQueue(ctx, js) {
		time.Sleep(drained) // a server may still be joining, or another instance creating the stream
	}
	if err != nil {
		return nil, err
	}
	_, err = consumer.Consume(func(m jetstream.Msg) {
		do(m.Data())
		_ = m.Ack() // the job would come again
	})
	return func(ctx context.Context, key string, job []byte) error {
		_, err := js.Publish(ctx, "jobs."+key, job)
		return err
	}, err
}

func createQueue(ctx context.Context, js jetstream.JetStream) (jetstream.Consumer, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{
		Name: "jobs", Subjects: []string{"jobs.*"}, Retention: jetstream.WorkQueuePolicy, Replicas: 3,
	})
	if err != nil {
		return nil, err
	}
	return stream.CreateOrUpdateConsumer(ctx, jetstream.ConsumerConfig{Durable: "workers", MaxAckPending: 10_000})
}
