package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// etcdOwner is the value of each key: a node, its incarnation, a session and an epoch.
const etcdOwner = "n1 1 8000000000000001.1 4294967297"

// etcdFollower starts three members with mutual TLS between them, and returns a client of a follower.
func (r *rig) etcdFollower() (*etcd.Client, error) {
	dir, err := r.folder()
	if err != nil {
		return nil, err
	}
	if err := writeCertificate(filepath.Join(dir, "peer")); err != nil {
		return nil, err
	}
	var members, endpoints []string
	for i := range serverCount {
		members = append(members, fmt.Sprintf("e%d=https://%s", i, freeAddr()))
		endpoints = append(endpoints, freeAddr())
	}
	for i, member := range members {
		name, peerURL, _ := strings.Cut(member, "=")
		cmd := exec.Command(*etcdServer, "--name", name, "--data-dir", name, "--initial-cluster", strings.Join(members, ","),
			"--listen-peer-urls", peerURL, "--initial-advertise-peer-urls", peerURL,
			"--listen-client-urls", "http://"+endpoints[i], "--advertise-client-urls", "http://"+endpoints[i],
			"--peer-cert-file", "peer.pem", "--peer-key-file", "peer.key", "--peer-trusted-ca-file", "peer.pem", "--peer-client-cert-auth",
			"--logger", "zap", "--log-level", "error")
		cmd.Dir = dir
		if err := r.run(cmd, os.Kill); err != nil {
			return nil, err
		}
	}
	var follower *etcd.Client
	for _, endpoint := range endpoints {
		c, err := etcd.New(etcd.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
		if err != nil {
			return nil, err
		}
		r.atStop(func() { _ = c.Close() }) // the measurement is over
		err = eventually(func() error {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			status, err := c.Status(ctx, endpoint)
			switch {
			case err != nil:
				return err
			case status.Leader == 0:
				return errors.New("it knows no leader")
			case status.Leader != status.Header.MemberId:
				follower = c
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("start etcd at %s (-v shows its log): %w", endpoint, err)
		}
	}
	if follower == nil {
		return nil, errors.New("the leader of etcd keeps changing")
	}
	return follower, nil
}

// etcdLookUp writes the keys, and returns a linearizable read of a random one.
func etcdLookUp(r *rig) (operation, error) {
	c, err := r.etcdFollower()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err = inParallel(serverCount**heldIDs, loginsAtOnce, func(i int) error {
		_, err := c.Put(ctx, heldID(i%serverCount, i/serverCount), etcdOwner)
		return err
	})
	return func(ctx context.Context, _ int) error {
		id := heldID(rand.IntN(serverCount), rand.IntN(*heldIDs))
		found, err := c.Get(ctx, id)
		if err == nil && len(found.Kvs) != 1 {
			return fmt.Errorf("the key %s is missing", id)
		}
		return err
	}, err
}

// etcdRegistration creates a key if it is absent, and deletes it. All keys share a lease, as a node's ids do.
func etcdRegistration(r *rig) (operation, error) {
	c, err := r.etcdFollower()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	lease, err := c.Grant(ctx, int64(24*time.Hour/time.Second))
	return func(ctx context.Context, _ int) error {
		id := fresh()
		absent := etcd.Compare(etcd.CreateRevision(id), "=", 0)
		created, err := c.Txn(ctx).If(absent).Then(etcd.OpPut(id, etcdOwner, etcd.WithLease(lease.ID))).Commit()
		if err != nil {
			return err
		}
		if !created.Succeeded {
			return fmt.Errorf("the key %s exists", id)
		}
		_, err = c.Delete(ctx, id)
		return err
	}, err
}
