package drivers_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"imroute/node/internal/store"
	"imroute/testdata/kit/pgrig"
)

// BenchmarkMove backs up a store, and restores it into a new database. Build it without cgo, as releases are:
// otherwise the runtime does not see Pebble's memory.
func BenchmarkMove(b *testing.B) {
	for _, messages := range []int{10_000, 100_000, 1_000_000} {
		b.Run(fmt.Sprint(messages), func(b *testing.B) {
			for b.Loop() {
				from := openSource(b)
				fill(from, messages)
				file, err := os.Create(filepath.Join(b.TempDir(), "backup"))
				must(b, err)
				measure(b, "backup", func() { from.backUp(file) })
				from.stop()

				db := openDatabase(b, pgrig.Start(b))
				_, err = file.Seek(0, io.SeekStart)
				must(b, err)
				measure(b, "move", func() { must(b, db.Restore(b.Context(), openDump(b, file))) })
				must(b, file.Close())
			}
			b.ReportMetric(0, "ns/op") // it would include the setup
		})
	}
}

// fill stores random texts of 200 bytes in random conversations. These have 100 messages on average, and
// every second one is a group. A read mark follows every tenth message.
func fill(s *source, messages int) {
	bytes := rand.NewChaCha8([32]byte{})
	random, text := rand.New(bytes), make([]byte, 150)
	var ops []store.Op
	for i := range messages {
		n := random.IntN(messages / 100)
		in := store.Op{From: fmt.Sprint("user", n), To: store.Address{Name: fmt.Sprint("user", n+1)}}
		if n%2 == 0 {
			in.To = group(fmt.Sprint("group", n))
			ops = append(ops, store.Op{Kind: store.Join, From: in.From, To: in.To})
		}
		_, _ = bytes.Read(text)
		in.Kind, in.Sender, in.ID = store.Send, uint64(n+1), uint64(i+1)
		in.Payload = base64.StdEncoding.AppendEncode(nil, text)
		ops = append(ops, in)
		if i%10 == 0 {
			ops = append(ops, store.Op{Kind: store.Read, From: in.From, To: in.To, Seq: store.Seq(messages)})
		}
		if len(ops) >= 1000 || i == messages-1 {
			s.apply(ops...)
			ops = nil
		}
	}
}

// measure reports the time of a step, and how far the memory of the process has risen during it.
func measure(b *testing.B, name string, step func()) {
	debug.FreeOSMemory()
	before, done, peak := memory(), make(chan struct{}), make(chan uint64, 1)
	go func() {
		for most := before; ; most = max(most, memory()) {
			select {
			case <-time.After(5 * time.Millisecond):
			case <-done:
				peak <- most
				return
			}
		}
	}()
	began := time.Now()
	step()
	b.ReportMetric(time.Since(began).Seconds(), name+"-s")
	close(done)
	b.ReportMetric(float64(<-peak-before)/(1<<20), name+"-MiB")
}

// memory returns the bytes that the runtime has from the system.
func memory() uint64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() - samples[1].Value.Uint64()
}
