package presence

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// All tests run in virtual time.
func TestMain(m *testing.M) {
	clock.UseRuntime()
	goleak.VerifyTestMain(m)
}

// table is a Table that the test changes.
type table struct {
	mu sync.Mutex
	by map[wire.ClientID]raftfsm.Route
}

func (f *table) Lookup(id wire.ClientID) (raftfsm.Route, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	r, ok := f.by[id]
	return r, ok
}

func (f *table) Devices(user wire.ClientID, buf []raftfsm.Device) []raftfsm.Device {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, r := range f.by {
		if id.Tenant == user.Tenant && id.User() == user.ID {
			buf = append(buf, raftfsm.Device{Route: r})
		}
	}
	return buf
}

func (f *table) Holders(wire.Topic, []raftfsm.Holder) []raftfsm.Holder { return nil }

func (f *table) set(id string, node wire.NodeID, epoch wire.Epoch) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := wire.ClientID{ID: id}
	if epoch == 0 {
		delete(f.by, c)
		return
	}
	f.by[c] = raftfsm.Route{Client: c, Node: node, Incarnation: 1, Epoch: epoch}
}

// holder has room for a limited number of states.
type holder struct {
	Observer
	mu      sync.Mutex
	room    int
	got     []wire.Frame
	results []wire.Code
}

func (*holder) Client() wire.ClientID { return wire.ClientID{ID: "w"} }

func (f *holder) Presence(fr *wire.Frame) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.room == 0 {
		return false
	}
	f.room--
	f.got = append(f.got, *fr)
	return true
}

func (f *holder) Result(_ uint64, code wire.Code, _, _ string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.results = append(f.results, code)
}

// take returns the states since the last call, and makes room for more.
func (f *holder) take(room int) []wire.Frame {
	f.mu.Lock()
	defer f.mu.Unlock()
	got := f.got
	f.got, f.room = nil, room
	return got
}

func (f *holder) lastResult() wire.Code {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.results[len(f.results)-1]
}

// A full holder costs one entry for each id, and gets the last states in the end.
func TestSlowHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsm := raftfsm.NewFSM(raftfsm.FSMConfig{})
		tab := &table{by: map[wire.ClientID]raftfsm.Route{}}
		ctx, stop := context.WithCancel(t.Context())
		p := New(ctx, Config{
			Table: tab, Events: fsm.Subscribe(1), Quorum: cluster{}, Owner: cluster{},
		})
		var running sync.WaitGroup
		running.Go(p.Run)
		h := &holder{room: 3}
		w := p.NewWatcher(h, allowAll{})
		ids := []string{"a", "b", "c", "d", "e"}
		tab.set("a", 1, 7)
		start := uint64(time.Now().UnixMilli())
		w.Watch(&wire.Frame{Type: wire.TypeWatch, Kind: wire.ToClient, IDs: ids, To: "", ID: 1})
		synctest.Wait()
		got := h.take(0)
		if len(got) != 3 || got[0].Client != "a" || got[0].Online != 1 || got[0].Epoch != 7 || got[0].Since != start-5000 || got[1].Online != 0 {
			t.Fatalf("%+v", got)
		}
		for e := wire.Epoch(10); e < 500; e++ {
			for _, id := range ids {
				tab.set(id, 2, e)
				p.saw(&raftfsm.Event{Kind: raftfsm.RouteSet, Route: raftfsm.Route{Client: wire.ClientID{ID: id}}})
			}
		}
		tab.set("e", 0, 0)
		p.saw(&raftfsm.Event{Kind: raftfsm.RouteGone, Route: raftfsm.Route{Client: wire.ClientID{ID: "e"}}})
		time.Sleep(3 * retryEvery)
		got = h.take(2)
		if len(got) != 0 {
			t.Errorf("%d states without room", len(got))
		}
		for _, room := range []int{100, 100} {
			time.Sleep(3 * retryEvery)
			got = append(got, h.take(room)...)
		}
		slices.SortFunc(got, func(a, b wire.Frame) int { return int(a.Client[0]) - int(b.Client[0]) })
		if len(got) != 5 {
			t.Fatalf("%d states, want the last of each: %+v", len(got), got)
		}
		for i, f := range got {
			want := wire.Frame{Type: wire.TypePresence, Client: ids[i], Online: 1, Node: "n2", Epoch: 499, Since: start}
			if ids[i] == "e" {
				want.Online, want.Node, want.Since = 0, "", 0
			}
			if fmt.Sprint(f) != fmt.Sprint(want) {
				t.Errorf("%+v, want %+v", f, want)
			}
		}

		t.Log("after lost events every id is checked")
		tab.set("b", 3, 600)
		p.saw(&raftfsm.Event{Kind: raftfsm.Resync})
		if got := h.take(100); len(got) != 1 || got[0].Client != "b" || got[0].Epoch != 600 {
			t.Errorf("%+v", got)
		}

		t.Log("the end of an incarnation concerns the ids that it owned")
		for _, id := range []string{"a", "c"} {
			tab.set(id, 0, 0)
		}
		p.saw(&raftfsm.Event{Kind: raftfsm.IncarnationEnded, Route: raftfsm.Route{Node: 2, Incarnation: 1}})
		if got := h.take(100); len(got) != 2 {
			t.Errorf("%+v", got)
		}

		t.Log("limits")
		many := make([]string, wire.MaxWatches-4)
		for i := range many {
			many[i] = fmt.Sprintf("x%d", i)
		}
		for _, c := range []struct {
			ids  []string
			want wire.Code
		}{{many, wire.Refused}, {many[1:], wire.OK}} {
			w.Watch(&wire.Frame{Type: wire.TypeWatch, Kind: wire.ToClient, IDs: c.ids, To: "", ID: 2})
			synctest.Wait()
			if got := h.lastResult(); got != c.want {
				t.Errorf("%d more ids: %v, want %v", len(c.ids), got, c.want)
			}
		}
		w.Watch(&wire.Frame{Type: wire.TypeUnwatch, Kind: wire.ToClient, IDs: []string{"a"}, To: "", ID: 3})
		synctest.Wait()
		if n := p.Stats().Watched.Load(); n != wire.MaxWatches-1 {
			t.Errorf("%d ids are watched", n)
		}

		t.Log("an ended watcher gets no answer")
		w.End()
		results := len(h.results)
		w.Watch(&wire.Frame{Type: wire.TypeWatch, Kind: wire.ToClient, IDs: ids, To: "", ID: 4})
		synctest.Wait()
		if n := p.Stats().Watched.Load(); n != 0 || len(h.results) != results {
			t.Errorf("%d ids are watched, %v", n, h.results)
		}
		stop()
		running.Wait()
	})
}

// An error of the friend source is logged once until the source works again. The client gets a
// simple text, or the text that the source chose for it.
func TestFriendSourceErrors(t *testing.T) {
	var log bytes.Buffer
	var err error
	source := func(context.Context, wire.ClientID) ([]string, error) { return []string{"bob"}, err }
	ask := func(ctx context.Context, p *Presence, fails error, want string, lines int) {
		t.Helper()
		err = fails
		p.ctx = ctx
		ids, got := p.friends(wire.ClientID{ID: "ann"})
		if (got == nil) != (want == "") || got != nil && (got.Error() != want || ids != nil) || strings.Count(log.String(), "\n") != lines {
			t.Errorf("%v, %v, want %q; %d lines in\n%s", ids, got, want, lines, log.String())
		}
	}
	p := New(t.Context(), Config{Friends: source, Log: slog.New(slog.NewTextHandler(&log, nil))})
	var typed struct{ Friends []string }
	inside := json.Unmarshal([]byte(`{"friends":{"a":1}}`), &typed)
	const plain = "fails: try again later"
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	ask(t.Context(), p, nil, "", 0)
	ask(gone, p, context.Canceled, plain, 0)
	ask(t.Context(), p, inside, plain, 1)
	ask(t.Context(), p, inside, plain, 1)
	if !strings.Contains(log.String(), "cannot unmarshal object") {
		t.Errorf("no details in the log: %s", log.String())
	}
	ask(t.Context(), p, &Refused{"not for guests"}, "refuses: not for guests", 2)
	ask(t.Context(), p, inside, plain, 3)
	ask(t.Context(), p, nil, "", 4)
}

func (*table) NameOf(id wire.NodeID) string { return fmt.Sprintf("n%d", id) }

// cluster has a table that is always current, and sessions that are five seconds old.
type cluster struct{}

func (cluster) Refresh(context.Context) error { return nil }

func (cluster) Ages(_ context.Context, of []raftfsm.Route) []time.Duration {
	return slices.Repeat([]time.Duration{5 * time.Second}, len(of))
}

type allowAll struct{}

func (allowAll) MayWatch(wire.Kind, string, string) *wire.Error { return nil }

func (allowAll) Enter(_ string, enter func()) *wire.Error {
	enter()
	return nil
}
