package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// gatewayLoad is a load of the program in the folder instance.
type gatewayLoad struct {
	Where          bool
	Callers        int
	WarmUp, Length time.Duration
}

// gateway is three instances of that program.
type gateway []instance

type instance struct {
	in  *json.Encoder
	out *json.Decoder
}

// redisRows compare a device gateway on imroute with the same program on Redis.
func redisRows() []row {
	return []row{
		gatewayRow("`Request` with its answer, 256 callers", "`GET`, and a `PUBLISH` each way", gatewayLoad{Callers: 256}),
		gatewayRow("`Request` with its answer, one caller", "the same", gatewayLoad{Callers: 1}),
		gatewayRow("`Where`, 64 callers", "`GET`", gatewayLoad{Callers: 64, Where: true}),
	}
}

func gatewayRow(name, peerName string, l gatewayLoad) row {
	l.WarmUp, l.Length = warmUp, *duration
	var ours, peer gateway
	return row{
		name: name, peerName: peerName,
		ours: func() (result, error) { return ours.measure(l) },
		peer: func() (result, error) { return peer.measure(l) },
		prepare: func() (stop func(), err error) {
			r := new(rig)
			if ours, peer, err = r.gateways(); err != nil {
				r.stop()
			}
			return r.stop, err
		},
	}
}

func redisVersion() (string, error) {
	line, err := firstLine("redis-server", "--version")
	_, version, _ := strings.Cut(line, "v=")
	version, _, _ = strings.Cut(version, " ")
	return "Redis " + version, err
}

// votesWait lets all nodes get their votes, without which a read would need no other node.
const votesWait = 10 * time.Second

func (r *rig) gateways() (ours, peer gateway, err error) {
	dir, err := r.folder()
	if err != nil {
		return nil, nil, err
	}
	program := filepath.Join(dir, "instance")
	if _, err := output("go", "build", "-o", program, "./instance"); err != nil {
		return nil, nil, err
	}
	redis, err := r.redis()
	if err != nil {
		return nil, nil, err
	}
	if peer, err = r.gateway(program, "-redis", redis); err != nil {
		return nil, nil, err
	}
	var meshes []string
	for range serverCount {
		meshes = append(meshes, freeAddr())
		lastPort += 4 // a node also opens its mesh port plus four
	}
	if ours, err = r.gateway(program, "-meshes", strings.Join(meshes, ",")); err == nil {
		time.Sleep(votesWait)
	}
	return ours, peer, err
}

// redis starts one server, without replicas and without a disk.
func (r *rig) redis() (addr string, err error) {
	addr = freeAddr()
	host, port, _ := net.SplitHostPort(addr)
	if err := r.run(exec.Command("redis-server", "--bind", host, "--port", port, "--save", ""), os.Kill); err != nil {
		return "", err
	}
	return addr, eventually(func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// gateway returns when all instances have their devices.
func (r *rig) gateway(program string, flags ...string) (g gateway, err error) {
	for i := range serverCount {
		data, err := r.folder()
		if err != nil {
			return nil, err
		}
		cmd := exec.Command(program, append(flags, "-index", fmt.Sprint(i), "-data", data)...)
		cmd.Stderr = os.Stderr
		in, inErr := cmd.StdinPipe()
		out, outErr := cmd.StdoutPipe()
		if err := errors.Join(inErr, outErr, r.run(cmd, os.Kill)); err != nil {
			return nil, err
		}
		g = append(g, instance{json.NewEncoder(in), json.NewDecoder(out)})
	}
	for _, in := range g {
		if err := in.out.Decode(new(string)); err != nil {
			return nil, fmt.Errorf("an instance did not start: %w", err)
		}
	}
	return g, nil
}

// measure divides the callers among the instances.
func (g gateway) measure(l gatewayLoad) (result, error) {
	for i, in := range g {
		part := l
		part.Callers = (l.Callers + i) / len(g)
		if err := in.in.Encode(part); err != nil {
			return result{}, err
		}
	}
	var calls int
	var took []time.Duration
	for _, in := range g {
		var report struct {
			Calls int
			Took  []time.Duration
		}
		if err := in.out.Decode(&report); err != nil {
			return result{}, fmt.Errorf("an instance has failed: %w", err)
		}
		calls, took = calls+report.Calls, slices.Concat(took, report.Took)
	}
	return resultOf(calls, took)
}
