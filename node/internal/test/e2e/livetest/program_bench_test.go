package livetest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math/big"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
)

// BenchmarkHold compares an id that a program holds and releases with the login and logout of a
// client. 64 are under way at once.
//
//	go test -run '^$' -bench 'Hold|Programs|Streams' ./node/internal/test/e2e/livetest
func BenchmarkHold(b *testing.B) {
	c, nodes := testcluster.ForBenchmark(b)
	each := func(b *testing.B, one func(id string) (*client.Client, error)) {
		var all sync.WaitGroup
		room, run := make(chan struct{}, 64), wire.NewID()
		for i := range b.N {
			room <- struct{}{}
			all.Go(func() {
				defer func() { <-room }()
				h, err := one(fmt.Sprintf("%x-%d", run, i))
				if err != nil {
					b.Error(err)
					return
				}
				_ = h.Close(c.Ctx)
			})
		}
		all.Wait()
	}
	b.Run("by=program", func(b *testing.B) {
		each(b, func(id string) (*client.Client, error) {
			h, err := nodes[1].Hold(c.Ctx, id, hold.Handler{Message: func(client.Message) {}})
			if err != nil {
				return nil, err
			}
			return h.Client, nil
		})
	})
	b.Run("by=client", func(b *testing.B) {
		each(b, func(id string) (*client.Client, error) {
			return client.Dial(c.Ctx, client.Config{Client: id, Addrs: []string{nodes[1].Addrs().ClientTCP}, OnMessage: func(client.Message) {}})
		})
	})
}

// BenchmarkPrograms measures requests from a program at one node to programs at another. 100 are
// under way at once.
func BenchmarkPrograms(b *testing.B) {
	c, nodes := testcluster.ForBenchmark(b)
	const pairs = 100
	payload := make([]byte, 128)
	for i := range pairs {
		if _, err := nodes[1].Hold(c.Ctx, fmt.Sprint("echo", i), hold.Handler{Message: func(m client.Message) { m.Reply(nil) }}); err != nil {
			b.Fatal(err)
		}
	}
	for _, how := range []string{"send", "request"} {
		b.Run(how, func(b *testing.B) {
			var all sync.WaitGroup
			for i := range pairs {
				all.Go(func() {
					to := fmt.Sprint("echo", i)
					for range (b.N + pairs - 1) / pairs {
						var err error
						if how == "send" {
							_, err = nodes[0].Send(c.Ctx, to, payload, client.WithAck(wire.AckClient))
						} else {
							_, err = nodes[0].Request(c.Ctx, client.ToClient(to), payload)
						}
						if err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), how+"s/s")
		})
	}
}

// BenchmarkStreams compares the bytes that Dial moves between two nodes with those of a bare QUIC
// stream.
func BenchmarkStreams(b *testing.B) {
	c, nodes := testcluster.ForBenchmark(b)
	move := func(b *testing.B, s io.WriteCloser, arrived <-chan int64) {
		block := make([]byte, 64<<10)
		b.SetBytes(int64(len(block)))
		b.ResetTimer()
		for range b.N {
			if _, err := s.Write(block); err != nil {
				b.Fatal(err)
			}
		}
		_ = s.Close()
		if n := <-arrived; n != int64(b.N*len(block)) {
			b.Errorf("%d bytes arrived", n)
		}
	}
	b.Run("by=Dial", func(b *testing.B) {
		arrived := make(chan int64, 1)
		h, err := nodes[1].Hold(c.Ctx, "sink", hold.Handler{Stream: func(_ context.Context, s net.Conn) {
			n, _ := io.Copy(io.Discard, s)
			arrived <- n
		}})
		if err != nil {
			b.Fatal(err)
		}
		defer h.Release()
		s, err := nodes[0].Dial(c.Ctx, "sink")
		if err != nil {
			b.Fatal(err)
		}
		move(b, s, arrived)
	})
	b.Run("by=QUIC", func(b *testing.B) {
		arrived := make(chan int64, 1)
		l, err := quic.ListenAddr("127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{selfSigned(b)}, NextProtos: []string{"bench"}}, nil)
		if err != nil {
			b.Fatal(err)
		}
		var accepted sync.WaitGroup
		defer accepted.Wait()
		defer l.Close()
		accepted.Go(func() {
			conn, err := l.Accept(c.Ctx)
			if err != nil {
				return
			}
			defer func() { <-conn.Context().Done() }()
			if s, err := conn.AcceptStream(c.Ctx); err == nil {
				n, _ := io.Copy(io.Discard, s)
				arrived <- n
			}
		})
		conn, err := quic.DialAddr(c.Ctx, l.Addr().String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"bench"}}, nil)
		if err != nil {
			b.Fatal(err)
		}
		defer func() { _ = conn.CloseWithError(0, "") }()
		s, err := conn.OpenStreamSync(c.Ctx)
		if err != nil {
			b.Fatal(err)
		}
		move(b, s, arrived)
	})
}

func selfSigned(b *testing.B) tls.Certificate {
	b.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), cryptorand.Reader)
	if err != nil {
		b.Fatal(err)
	}
	of := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(cryptorand.Reader, of, of, &key.PublicKey, key)
	if err != nil {
		b.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}
