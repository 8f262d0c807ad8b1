package local

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/hold"
)

const day = 24 * time.Hour

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// call is what a handler has seen of a message.
type call struct {
	text string
	now  time.Time
	held *node.Held
}

// clerk is a kind that reports its messages. It asks for retries of "later" and "next year", and commits all others with their count.
type clerk struct {
	t     *testing.T
	calls chan call
}

func declareClerk(t *testing.T, at hold.Instance, sync *node.Sync) *clerk {
	c := &clerk{t, make(chan call, 100)}
	must(t, at.Declare(t.Context(), node.Kind{Pattern: "clerk-*", Sync: sync, Open: c.open}))
	return c
}

func (c *clerk) open(ctx context.Context, h *node.Held) (node.Handler, error) {
	state, err := h.Load(ctx)
	count, _ := strconv.Atoi(string(state))
	return node.Handler{Message: func(m node.Message) {
		c.calls <- call{fmt.Sprint(string(m.Payload), " ", m.Attempt), m.Now(), h}
		if string(m.Payload) == "later" && m.Attempt < 3 {
			m.Refuse(client.RetryAfter(day, errors.New("closed today")))
			return
		}
		if string(m.Payload) == "next year" && m.Attempt == 1 {
			m.Refuse(client.RetryAfter(365*day, errors.New("closed this year")))
			return
		}
		count++
		state := []byte(strconv.Itoa(count))
		_ = h.Commit(m, state, state) // the sender gets the error
	}}, err
}

// gets waits for the next call, which must come when that much time has been skipped.
func (c *clerk) gets(text string, skipped time.Duration) call {
	c.t.Helper()
	select {
	case got := <-c.calls:
		if ahead := time.Until(got.now); got.text != text || (ahead-skipped).Abs() > timeout {
			c.t.Fatalf("the handler got %q after %v, want %q after %v", got.text, ahead, text, skipped)
		}
		return got
	case <-time.After(timeout):
		c.t.Fatalf("the handler has not got %q", text)
		return call{}
	}
}

func send(t *testing.T, n *node.Node, text string, opts ...client.SendOption) {
	t.Helper()
	_, err := n.Send(t.Context(), "clerk-1", []byte(text), append(opts, client.Keep())...)
	must(t, err)
}

func onNodeAndGuest(t *testing.T, test func(*testing.T, *node.Node, hold.Instance)) {
	t.Run("node", func(t *testing.T) {
		n := Start(t)
		test(t, n, n)
	})
	t.Run("guest", func(t *testing.T) {
		n := Start(t)
		test(t, n, Join(t, n))
	})
}

func TestLongestPauseOfAJob(t *testing.T) {
	n := Start(t)
	c := declareClerk(t, n, nil)
	send(t, n, "next year")
	c.gets("next year 1", 0)
	Advance(t, n, 30*day)
	c.gets("next year 2", 30*day)
}

func TestAdvanceSendsWhatIsDue(t *testing.T) {
	onNodeAndGuest(t, func(t *testing.T, n *node.Node, at hold.Instance) {
		c := declareClerk(t, at, nil)
		send(t, n, "second", client.Schedule("b", Now(n).Add(200*day)))
		send(t, n, "first", client.Schedule("a", Now(n).Add(day)))
		began := time.Now()
		Advance(t, n, day)
		first := c.gets("first 1", day)
		t.Log("a day took", time.Since(began))

		Advance(t, n, 199*day)
		if second := c.gets("second 1", 200*day); second.held != first.held {
			t.Errorf("the id was lost: %v", context.Cause(first.held.Context()))
		}
		if wall := n.Parts().Clock; len(wall.Corrections()) > 0 || wall.Problems() != nil {
			t.Errorf("the clock has the corrections %v and the problems %q", wall.Corrections(), wall.Problems())
		}
	})
}

func TestAdvanceEndsPauses(t *testing.T) {
	onNodeAndGuest(t, func(t *testing.T, n *node.Node, at hold.Instance) {
		c := declareClerk(t, at, nil)
		send(t, n, "later")
		c.gets("later 1", 0)
		Advance(t, n, day) // the node may not know of the failure yet
		second := c.gets("later 2", day)

		t.Log("an id that is not open waits for the rest of its pause")
		must(t, second.held.Release())
		Advance(t, n, day/2)
		Advance(t, n, day/2)
		c.gets("later 3", 2*day)
	})
}

func TestAdvanceAgesJobs(t *testing.T) {
	onNodeAndGuest(t, func(t *testing.T, n *node.Node, at hold.Instance) {
		c := declareClerk(t, at, &node.Sync{MaxAge: time.Hour})
		send(t, n, "later", client.KeepOnce("old"))
		c.gets("later 1", 0)
		Advance(t, n, day)
		send(t, n, "new")
		c.gets("new 1", day)
		if status, err := n.MessageStatus(t.Context(), "clerk-1", "old"); status.State != client.MessageExpired {
			t.Errorf("the old job is %+v: %v", status, err)
		}
	})
}

func TestAdvanceFreesKeys(t *testing.T) {
	n := Start(t)
	declareClerk(t, n, nil)
	wantCount := func(want string) {
		t.Helper()
		send(t, n, "job", client.KeepOnce("job"))
		for status := (client.MessageStatus{}); status.State != client.MessageDone; time.Sleep(time.Millisecond) {
			var err error
			status, err = n.MessageStatus(t.Context(), "clerk-1", "job")
			must(t, err)
		}
		if reply, err := n.Request(t.Context(), client.ToClient("clerk-1"), nil, client.KeepOnce("request")); string(reply.Payload) != want {
			t.Fatalf("the count is %q (%v), want %s", reply.Payload, err, want)
		}
	}
	wantCount("2")
	Advance(t, n, day-time.Hour)
	wantCount("2")
	Advance(t, n, 2*day)
	wantCount("4")
}

func TestAdvanceReachesACrashedNode(t *testing.T) {
	c := StartCluster(t)
	clerk := declareClerk(t, c.Nodes[2], nil)
	send(t, c.Nodes[0], "first", client.Schedule("a", Now(c.Nodes[0]).Add(100*day)))
	send(t, c.Nodes[1], "second", client.Schedule("b", Now(c.Nodes[1]).Add(101*day)))
	c.Advance(100 * day)
	clerk.gets("first 1", 100*day)

	c.Crash(c.Nodes[0])
	c.Advance(day)
	clerk.gets("second 1", 101*day)
	c.Restart(c.Nodes[0])
	for _, n := range c.Nodes {
		wall := n.Parts().Clock
		wall.Settle(t.Context())
		if ahead := time.Until(Now(n)); (ahead-101*day).Abs() > time.Minute || len(wall.Corrections()) > 0 || wall.Problems() != nil {
			t.Errorf("%s is %v ahead, with the corrections %v and the problems %q", n.Name(), ahead, wall.Corrections(), wall.Problems())
		}
	}
}
