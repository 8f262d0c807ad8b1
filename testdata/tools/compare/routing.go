package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
)

var etcdServer = flag.String("etcd", "etcd", `the etcd to compare with; "make tools-conda" installs one`)

const lookUpsAtOnce = 64

// etcdTable compares the routing table with etcd. Clients use a follower, without TLS.
func etcdTable() table {
	return rateTable("etcd", func() []rateRow {
		ours, peer := callersOf(lookUp), callersOf(etcdLookUp)
		return []rateRow{
			{"look-ups, one caller", ours(1), "etcd", peer(1)},
			{fmt.Sprintf("look-ups, %d callers", lookUpsAtOnce), ours(lookUpsAtOnce), "etcd", peer(lookUpsAtOnce)},
			{
				fmt.Sprintf("registrations, %d at a time", loginsAtOnce), callersOf(registration)(loginsAtOnce),
				"etcd", callersOf(etcdRegistration)(loginsAtOnce),
			},
		}
	}, etcdVersion)
}

func etcdVersion() (string, error) {
	line, err := firstLine(*etcdServer, "--version")
	if err != nil {
		return "", fmt.Errorf(`%w ("make tools-conda" installs it)`, err)
	}
	return strings.Replace(line, " Version:", "", 1), nil
}

// clusterWithFollower starts three nodes, and also returns one that does not lead.
func (r *rig) clusterWithFollower() (nodes []node, follower node, err error) {
	if nodes, err = r.cluster(serverCount, 0); err != nil {
		return nil, node{}, err
	}
	var status struct{ Leader string }
	err = nodes[0].ask("cluster status", &status)
	return nodes, nodes[slices.IndexFunc(nodes, func(n node) bool { return n.name != status.Leader })], err
}

// lookUp holds ids at every node, and returns a look-up of a random one.
func lookUp(r *rig) (operation, error) {
	nodes, follower, err := r.clusterWithFollower()
	if err != nil {
		return nil, err
	}
	for server, n := range nodes {
		h, err := dialHolder(n.tcp, holding{server: server, count: *heldIDs, instances: rand.Uint64(), attempt: 1})
		if err != nil {
			return nil, err
		}
		r.atStop(h.close)
	}
	api := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: lookUpsAtOnce}}
	r.atStop(api.CloseIdleConnections)
	return func(ctx context.Context, _ int) error {
		server := rand.IntN(len(nodes))
		return checkRoute(ctx, api, "http://"+follower.admin+"/v1/routes/"+heldID(server, rand.IntN(*heldIDs)), nodes[server].name)
	}, nil
}

// checkRoute fails unless that owner has confirmed the route.
func checkRoute(ctx context.Context, api *http.Client, url, owner string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := api.Do(request)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return err
	}
	var route struct {
		Node       string `json:"node"`
		OwnerCheck string `json:"owner_check"`
	}
	if json.Unmarshal(body, &route) != nil || route.Node != owner || route.OwnerCheck != "confirmed" {
		return fmt.Errorf("%s was answered with %s", url, body)
	}
	return nil
}

// registration takes a new id in the caller's slot, and releases it. It finishes even if the turn ends, so that
// the next turn finds the slot free.
func registration(r *rig) (operation, error) {
	_, follower, err := r.clusterWithFollower()
	if err != nil {
		return nil, err
	}
	h, err := dialHolder(follower.tcp, holding{})
	if err != nil {
		return nil, err
	}
	r.atStop(h.close)
	return func(_ context.Context, caller int) error {
		slot := uint32(caller + 1)
		if err := h.exchange(slot, login{id: fresh(), instance: rand.Uint64(), attempt: 1, flag: keyIfFree}.frame(), typeWelcome); err != nil {
			return err
		}
		return h.exchange(slot, []byte{typeBye, emptyMap}, typeKick)
	}, nil
}
