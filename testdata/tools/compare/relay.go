package main

import (
	"bytes"
	"net"
	"net/netip"
	"sync"
	"time"
)

// relay stands in front of a node's mesh port, and delays the packets in both directions.
type relay struct {
	front   *net.UDPConn
	target  netip.AddrPort
	delay   time.Duration
	line    chan heldPacket // in the order in which they are due
	readers sync.WaitGroup
}

type heldPacket struct {
	due  time.Time
	via  *net.UDPConn
	to   netip.AddrPort
	data []byte
}

func listenUDP() (*net.UDPConn, error) {
	return net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
}

// relay returns the address under which target is that far away.
func (r *rig) relay(target string, delay time.Duration) (string, error) {
	front, err := listenUDP()
	if err != nil {
		return "", err
	}
	l := &relay{front: front, target: netip.MustParseAddrPort(target), delay: delay, line: make(chan heldPacket, 4096)}
	l.readers.Go(l.serve)
	var writer sync.WaitGroup
	writer.Go(func() {
		for p := range l.line {
			time.Sleep(time.Until(p.due))
			_, _ = p.via.WriteToUDPAddrPort(p.data, p.to) // QUIC repeats what is lost
		}
	})
	r.atStop(func() {
		_ = front.Close()
		l.readers.Wait()
		close(l.line)
		writer.Wait()
	})
	return front.LocalAddr().String(), nil
}

// serve gives each caller a socket of its own, by which the target's answers find their way back.
func (l *relay) serve() {
	sockets := map[netip.AddrPort]*net.UDPConn{}
	readPackets(l.front, func(caller netip.AddrPort, data []byte) {
		if sockets[caller] == nil {
			socket, err := listenUDP()
			if err != nil {
				return
			}
			sockets[caller] = socket
			l.readers.Go(func() {
				readPackets(socket, func(_ netip.AddrPort, answer []byte) { l.hold(l.front, caller, answer) })
			})
		}
		l.hold(sockets[caller], l.target, data)
	})
	for _, socket := range sockets {
		_ = socket.Close()
	}
}

func (l *relay) hold(via *net.UDPConn, to netip.AddrPort, data []byte) {
	l.line <- heldPacket{due: time.Now().Add(l.delay), via: via, to: to, data: bytes.Clone(data)}
}

func readPackets(socket *net.UDPConn, take func(from netip.AddrPort, data []byte)) {
	buffer := make([]byte, 1<<16)
	for {
		n, from, err := socket.ReadFromUDPAddrPort(buffer)
		if err != nil {
			return
		}
		take(from, buffer[:n])
	}
}
