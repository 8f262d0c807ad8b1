package main

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// gatewayLoad is a load of the program in the folder instance.
type gatewayLoad struct {
	Where          bool
	Callers        int
	To             []int
	WarmUp, Length time.Duration
	Profile        string
}

// gateway is some instances of that program, in the order of their indexes.
type gateway struct {
	system    string // for the names of profiles
	instances []instance
	servers   processes // nodes, or Redis
	clients   processes // the instances that are no nodes
}

// gatewayTable compares a device gateway on imroute with the same program on Redis.
func gatewayTable() table {
	return rateTable("redis", func() []rateRow {
		program := shared(func(r *rig) (string, error) { return r.program("instance") })
		nodes := shared(func(r *rig) (gateway, error) { return r.imrouteGateway(program, 0) })
		guests := shared(func(r *rig) (gateway, error) { return r.imrouteGateway(program, 2) })
		redis := shared(func(r *rig) (gateway, error) { return r.redisGateway(program) })
		row := func(name, profile string, l gatewayLoad) rateRow {
			all := amongAll(l)
			return rateRow{name, gatewaySide(nodes, profile, all), "Redis", gatewaySide(redis, profile, all)}
		}
		return []rateRow{
			row("`Request`, 256 callers", "request-256", gatewayLoad{Callers: 256}),
			row("`Request`, one caller", "request-1", gatewayLoad{Callers: 1}),
			{
				"`Request` between two guests, 256 callers", gatewaySide(guests, "guests", betweenLastTwo(serverCount+2, 256)),
				"Redis", gatewaySide(redis, "guests", betweenLastTwo(serverCount, 256)),
			},
			row("`Where`, 64 callers", "where", gatewayLoad{Callers: 64, Where: true}),
		}
	}, redisVersion)
}

// amongAll divides the callers among three instances, and lets them call all devices.
func amongAll(l gatewayLoad) (parts []gatewayLoad) {
	for i := range serverCount {
		parts = append(parts, gatewayLoad{Where: l.Where, Callers: (l.Callers + i) / serverCount, To: []int{0, 1, 2}})
	}
	return parts
}

// betweenLastTwo lets each of the last two instances call the devices of the other.
func betweenLastTwo(instances, callers int) []gatewayLoad {
	return append(make([]gatewayLoad, instances-2),
		gatewayLoad{Callers: callers / 2, To: []int{instances - 1}}, gatewayLoad{Callers: callers / 2, To: []int{instances - 2}})
}

// gatewaySide gives each instance its part of a load.
func gatewaySide(start func(*rig) (gateway, error), profile string, parts []gatewayLoad) side {
	nextProfiles := profilesOf(profile)
	return func(r *rig) (result, error) {
		g, err := start(r)
		if err != nil {
			return result{}, err
		}
		files, err := nextProfiles(g.system, len(parts))
		if err != nil {
			return result{}, err
		}
		parts := slices.Clone(parts)
		for i := range parts {
			parts[i].Profile = files[i]
		}
		return g.measure(parts)
	}
}

func (g gateway) measure(parts []gatewayLoad) (result, error) {
	servers, clients := g.servers.startMeter(), g.clients.startMeter()
	for i, part := range parts {
		part.WarmUp, part.Length = warmUp, *duration
		if err := g.instances[i].in.Encode(part); err != nil {
			return result{}, err
		}
	}
	var all counts
	for _, in := range g.instances {
		var report counts
		if err := in.out.Decode(&report); err != nil {
			return result{}, fmt.Errorf("an instance has failed: %w", err)
		}
		all.add(report)
	}
	return all.result(servers(), clients())
}

// votesWait lets all nodes get their votes, without which a read would need no other node.
const votesWait = 10 * time.Second

// imrouteGateway starts three instances that are nodes, and then so many guests, each at a node of its own.
func (r *rig) imrouteGateway(program func(*rig) (string, error), guests int) (g gateway, err error) {
	if g.system = "imroute"; r.ofRelease {
		g.system = "release"
	}
	meshes := freeMeshes()
	if g.servers, err = g.add(r, program, serverCount, "-meshes", strings.Join(meshes, ",")); err != nil {
		return g, err
	}
	time.Sleep(votesWait)
	for _, mesh := range meshes[:guests] {
		guest, err := g.add(r, program, 1, "-guest", "-meshes", mesh)
		if err != nil {
			return g, err
		}
		g.clients = append(g.clients, guest...)
	}
	return g, nil
}

func (r *rig) redisGateway(program func(*rig) (string, error)) (gateway, error) {
	addr, err := r.redis()
	g := gateway{system: "redis", servers: slices.Clone(r.servers)}
	if err == nil {
		g.clients, err = g.add(r, program, serverCount, "-redis", addr)
	}
	return g, err
}

// add starts more instances, and returns when they have their devices.
func (g *gateway) add(r *rig, program func(*rig) (string, error), count int, flags ...string) (pids processes, err error) {
	path, err := program(r)
	if err != nil {
		return nil, err
	}
	for range count {
		in, err := r.instance(path, append(flags, "-index", fmt.Sprint(len(g.instances)))...)
		if err != nil {
			return nil, err
		}
		g.instances, pids = append(g.instances, in), append(pids, in.pid)
	}
	for _, in := range g.instances[len(g.instances)-count:] {
		if err := in.awaitReady(); err != nil {
			return nil, err
		}
	}
	return pids, nil
}
