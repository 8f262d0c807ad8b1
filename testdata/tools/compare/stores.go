package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

// store names one in the rows.
type store string

const (
	builtIn    store = "built-in store"
	postgreSQL store = "PostgreSQL"
)

// cluster starts nodes with a new store.
func (s store) cluster(r *rig, size int, flags ...string) ([]node, error) {
	return s.distantCluster(r, size, 0, flags...)
}

func (s store) distantCluster(r *rig, size int, roundTrip time.Duration, flags ...string) ([]node, error) {
	if s == postgreSQL {
		url, err := r.postgres()
		if err != nil {
			return nil, err
		}
		flags = append(flags, "--store", url)
	}
	return r.cluster(size, roundTrip, flags...)
}

func (s store) node(r *rig, flags ...string) (node, error) {
	nodes, err := s.cluster(r, 1, flags...)
	if err != nil {
		return node{}, err
	}
	return nodes[0], nil
}

const callsAtOnce = 64

var apiClient = &http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: callsAtOnce}}

// call makes a request to the HTTP API. body may be nil.
func (n node) call(method, path string, body fields) error {
	_, err := n.fetch(method, path, body)
	return err
}

// fetch is call with the answer.
func (n node) fetch(method, path string, body fields) ([]byte, error) {
	var content []byte
	if body != nil {
		content, _ = json.Marshal(body) // it has only texts and lists
	}
	request, err := http.NewRequest(method, "http://"+n.admin+"/v1/"+path, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	answer, err := apiClient.Do(request)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %.300s", method, path, text)
	}
	return text, errors.Join(err, answer.Body.Close())
}

// target starts three nodes, and returns when their store is ready.
func (s store) target(r *rig) (target, error) {
	nodes, err := s.cluster(r, serverCount)
	if err != nil {
		return target{}, err
	}
	return targetOf(r, nodes), s.bootstrap(nodes)
}

// bootstrap stores a message through each node, and waits for all replicas of the store.
func (s store) bootstrap(nodes []node) (err error) {
	for _, n := range nodes {
		if err := eventually(func() error { return n.call("POST", "messages", storedMessage(fresh(), fresh())) }); err != nil {
			return err
		}
	}
	if s != postgreSQL {
		_, _, err = awaitCopies(nodes)
	}
	return err
}

func storesTable() table {
	return rateTable("stores", func() []rateRow {
		w := work{ack: "stored", transport: "tcp", pairs: 256, size: 700, window: 1}
		ours := benchSide(shared(builtIn.target), w.args())
		return []rateRow{
			{benchName(w.args()), ours, "JetStream", natsSide(shared(jetStreamNATS), w)},
			{"the same with PostgreSQL", benchSide(shared(postgreSQL.target), w.args()), "the built-in store", ours},
		}
	}, natsVersion)
}
