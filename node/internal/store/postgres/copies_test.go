package postgres

import (
	"fmt"
	"os"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// twoMembers has the nodes 1 and 2. Node 3 was removed.
type twoMembers struct{}

func (twoMembers) Removed(id wire.NodeID) bool { return id == 3 }
func (twoMembers) Node(id wire.NodeID) (raftfsm.Node, bool) {
	return raftfsm.Node{Addrs: wire.Addrs{Mesh: "member:7900"}}, id <= 2
}

func TestWhichHeartbeatsHoldANodeUp(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		node         wire.NodeID
		folder, mesh string
		beatsFor     time.Duration
		stops        bool // in order, which deletes the heartbeat
		want         time.Duration
	}{
		"its own former process":      {node: 1, folder: "own"},
		"a member":                    {node: 2, folder: "other", mesh: "member:7900", beatsFor: never},
		"a former member":             {node: 3, folder: "other", mesh: "other:7900", beatsFor: never},
		"itself before a reboot":      {node: 1, folder: "other", want: goneAfter},
		"the original":                {node: 1, folder: "other", mesh: "member:7900", beatsFor: never, want: never},
		"the original of a member":    {node: 2, folder: "other", mesh: "other:7900", beatsFor: never, want: never},
		"a node that has joined that": {node: 4, folder: "other", mesh: "other:7900", beatsFor: never, want: never},
		"an original that restarts":   {node: 1, folder: "other", beatsFor: 5 * time.Second, stops: true, want: 5*time.Second + goneAfterSeen},
	} {
		w := copyWatch{self: 1, folder: "own", table: twoMembers{}}
		var now time.Duration
		for ; now < never; now += time.Second {
			beats := map[string]string{}
			if now <= c.beatsFor || !c.stops {
				beats[c.node.String()] = fmt.Sprintf(`{"Folder":%q,"Mesh":%q,"Nonce":"%d"}`, c.folder, c.mesh, min(now, c.beatsFor))
			}
			if alone, _ := w.isAlone(beats, true, now); alone {
				break
			}
		}
		if now != c.want {
			t.Errorf("%s: the node waits for %v, want %v", name, now, c.want)
		}
	}
}

func TestOnlyTheWriterDisplacesARunningNode(t *testing.T) {
	w := copyWatch{self: 1, folder: "own", table: twoMembers{}}
	own, unknown := wire.NodeID(1).String(), wire.NodeID(4).String()
	for i, step := range []struct {
		beats map[string]string
		alone bool
	}{
		{map[string]string{}, true},
		{map[string]string{own: `{"Folder":"own"}`, unknown: "a"}, true},
		{map[string]string{own: `{"Folder":"own"}`, unknown: "b"}, true},
		{map[string]string{unknown: "c"}, false},
	} {
		if alone, _ := w.isAlone(step.beats, true, time.Duration(i)*beatEvery); alone != step.alone {
			t.Errorf("with %q, the node is alone: %t", step.beats, alone)
		}
	}
}

func TestFrozenHeartbeat(t *testing.T) {
	frozen, _ := os.ReadFile("../../../../testdata/formats/10/database-heartbeat.json")
	want := heartbeat{"6f1e0a52-0c0b-4c57-9d3e-5a1b2c3d4e5f/2049/131075", "10.0.0.1:7900", "N5XW4Y3F"}
	if got := parseHeartbeat(string(frozen)); got != want {
		t.Errorf("got %+v", got)
	}
}
