package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

// loadMain sends messages between pairs of clients until SIGINT: "load ADDR…". Half of them are
// stored. A message is sent again, as a program would, if its outcome is not known or its recipient
// is offline for a moment. In the end every message must have arrived, and only such a message more
// than once. The program also says for how long a client was away at most.
func loadMain() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := load(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(1)
	}
}

const (
	loadPairs = 6
	loadPause = 2 * time.Millisecond // between two messages of a pair
)

func load(ctx context.Context, addrs []string) error {
	var pairs, begun sync.WaitGroup
	var away, count, again atomic.Int64
	errs := make([]error, loadPairs)
	begun.Add(loadPairs)
	for i := range loadPairs {
		from := append(append([]string{}, addrs[i%len(addrs):]...), addrs[:i%len(addrs)]...)
		pairs.Go(func() {
			p := &loadPair{sent: map[string]int{}, got: map[string]int{}, away: &away}
			errs[i] = p.run(ctx, i, from, begun.Done)
			count.Add(int64(len(p.sent)))
			again.Add(int64(p.again))
		})
	}
	begun.Wait()
	fmt.Println("all are talking")
	pairs.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	fmt.Printf("%d messages, none lost, %d sent again. A client was away for %v at most\n",
		count.Load(), again.Load(), time.Duration(away.Load()).Round(time.Millisecond))
	return nil
}

type loadPair struct {
	away  *atomic.Int64 // the longest time without a connection
	again int           // messages sent again

	mu   sync.Mutex
	sent map[string]int // how often
	got  map[string]int
}

func (p *loadPair) run(ctx context.Context, i int, addrs []string, begun func()) error {
	begun = sync.OnceFunc(begun)
	defer begun()
	to := fmt.Sprint("to", i)
	receiver, err := p.dial(to, addrs, &client.Sync{}, func(m client.Message) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.got[string(m.Payload)]++
	})
	if err != nil {
		return err
	}
	defer receiver.Close(context.Background())
	sender, err := p.dial(fmt.Sprint("from", i), addrs, nil, nil)
	if err != nil {
		return err
	}
	defer sender.Close(context.Background())
	for n := 0; ctx.Err() == nil; n++ {
		text, how := fmt.Sprint(to, " ", n), client.WithAck(wire.AckClient)
		if n%2 == 1 {
			how = client.Keep()
		}
		for end := time.Now().Add(scriptWait); ; time.Sleep(loadPause) {
			r, err := sender.Send(context.Background(), to, []byte(text), how, client.WithTimeout(time.Minute))
			p.sent[text]++
			if err == nil {
				break
			}
			if !slices.Contains([]wire.Code{wire.Unknown, wire.Timeout, wire.Offline}, r.Code) || time.Now().After(end) {
				return fmt.Errorf("%s: %w", text, err)
			}
			p.again++
		}
		if n == 1 {
			begun()
		}
		time.Sleep(loadPause)
	}
	return wait.Within(scriptWait, p.missing)
}

// dial logs in with a token of the remembered cluster, if that needs one.
func (p *loadPair) dial(id string, addrs []string, sync *client.Sync, got func(client.Message)) (*client.Client, error) {
	login := kit.LoginOptions{App: kit.NewApp(kit.System()), As: id}
	cfg, err := login.Config(context.Background())
	if err != nil {
		return nil, err
	}
	cfg.Addrs, cfg.OnState, cfg.Sync, cfg.OnMessage = addrs, p.watch(), sync, got
	return client.Dial(context.Background(), cfg)
}

// missing names a message that has not arrived, or arrived too often.
func (p *loadPair) missing() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for text, sent := range p.sent {
		if n := p.got[text]; n < 1 || n > sent {
			return fmt.Errorf("%q was sent %d times and arrived %d times", text, sent, n)
		}
	}
	return nil
}

// watch measures how long a client has no connection.
func (p *loadPair) watch() func(client.State) {
	var since time.Time
	return func(s client.State) {
		if s.Kind == client.Closed && s.Retrying {
			since = time.Now()
		} else if s.Kind == client.Connected && !since.IsZero() {
			for d := int64(time.Since(since)); ; {
				if was := p.away.Load(); was >= d || p.away.CompareAndSwap(was, d) {
					break
				}
			}
		}
	}
}
