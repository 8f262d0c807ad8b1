package gatewaytest

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

// Only a database can fail while the nodes still route.
func TestSyncOutlastsOutageOfStore(t *testing.T) {
	database := pgrig.Start(t)
	c := testcluster.Start(t, 3, func(cfg *node.Config) { cfg.Store = database.URL("imroute") })
	s := &site{c, c.Running()}
	log, stopped := &commandLog{site: s}, make(chan struct{})
	s.store(s.nodes[0], "tracker", "1", "2")
	s.store(s.nodes[0], "busy", "begun before")
	busyLog := &commandLog{site: s}
	busy := s.hold(s.nodes[0], "busy", busyLog.handler(func(node.Message) { <-stopped }))
	s.store(s.nodes[0], "busy", "queued before")
	busyLog.await(1)

	database.Stop()
	close(stopped)
	s.hold(s.nodes[1], "tracker", log.handler(nil))
	_, err := s.nodes[0].Request(s.Ctx, client.ToClient("tracker"), []byte("too early"), client.WithTimeout(time.Second))
	if resultCode(err) != wire.Unavailable {
		t.Errorf("a request that would pass the stored messages: %v", err)
	}
	if waiting := s.Route(s.nodes[0], "tracker").Waiting; waiting == nil || waiting.Error == "" {
		t.Errorf("the route counts %+v", waiting)
	}
	// No stored message begins before the store has recorded its attempt, and a later request must not pass it.
	if _, err = s.nodes[0].Request(s.Ctx, client.ToClient("busy"), []byte("live"), client.WithTimeout(time.Second)); err == nil {
		t.Error("a request has passed a stored message")
	}
	busyLog.wants("begun before")

	database.Run()
	s.ask("tracker", "request")
	log.wants("1", "2", "request")
	s.Must(busy.Release())
	s.hold(s.nodes[1], "busy", busyLog.handler(nil))
	s.ask("busy", "last")
	busyLog.wants("begun before", "queued before", "last")
}

// A node that has last run in the future distrusts the machine's clock, and continues from that time.
func TestAgeFollowsClusterClock(t *testing.T) {
	cfg := testcluster.Config(t)
	lock, lastRun := filepath.Join(cfg.Data, "lock"), time.Now().AddDate(0, 0, 400)
	c := testcluster.Parallel(t)
	c.Must(os.MkdirAll(cfg.Data, 0o700), os.WriteFile(lock, nil, 0o600), os.Chtimes(lock, lastRun, lastRun))
	s := &site{c, []*node.Node{c.StartNode(cfg)}}
	s.store(s.nodes[0], "tracker", "command")
	stored := time.Now()
	got := make(chan node.Message, 1)
	s.hold(s.nodes[0], "tracker", node.Handler{Sync: &node.Sync{}, Message: func(m node.Message) { got <- m }})
	m := <-got
	if m.Time.Before(lastRun.Add(-time.Minute)) {
		t.Fatalf("the cluster has stamped the message with %v", m.Time)
	}
	wait.Until(t, "the message ages", func() bool { return m.Age() > 50*time.Millisecond })
	if age := m.Age(); age > time.Since(stored)+time.Minute {
		t.Errorf("its age is %v", age)
	}
}
