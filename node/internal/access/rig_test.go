package access

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/raftfsm"
)

// rig is a policy with a real routing table, and without a cluster. All tests share these conditions:
//
//   - The group "team" is private, and ann is its only member. "news" is for announcements, and ann
//     writes there. In "lobby" bob is muted. Every other group is open.
//   - cat is banned, and ann blocks dan.
type rig struct {
	*Policy
	t     *testing.T
	index uint64

	storeDown bool
	onRead    func() // runs while the store is read; may be nil
	reads     int
	full      bool     // the tenant has as many groups as it may have
	asked     []string // the recipients and groups that the hooks were asked about

	hookDown       bool            // and the operator lets joins proceed then
	grantsMatching bool            // the join hook's answer says so
	rooms          map[string]bool // the stored groups; true: a room
	fences         int             // that this node has begun
}

func newRig(t *testing.T, level uint32, change func(*Config)) *rig {
	r := &rig{t: t, rooms: map[string]bool{}}
	cfg := Config{Table: raftfsm.NewFSM(raftfsm.FSMConfig{}), Host: fakeHost{r: r}, Members: r, Quorum: r, Wait: time.Minute}
	if change != nil {
		change(&cfg)
	}
	r.Policy = New(t.Context(), cfg)
	r.apply(raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 1, Level: level})
	return r
}

// furnished returns a rig with the conditions above.
func furnished(t *testing.T) *rig {
	r := newRig(t, raftfsm.MaxFeatureLevel, nil)
	r.setRules(
		raftfsm.GroupRule{Tenant: raftfsm.AllTenants, Flags: raftfsm.GroupOpen},
		raftfsm.GroupRule{Group: "team", Flags: raftfsm.GroupPrivate},
		raftfsm.GroupRule{Group: "news", Flags: raftfsm.GroupAnnouncements},
		raftfsm.GroupRule{Group: "news", User: "ann", Flags: raftfsm.GroupWriter},
		raftfsm.GroupRule{Group: "lobby", User: "bob", Flags: raftfsm.GroupMuted},
	)
	r.apply(raftfsm.Command{Kind: raftfsm.KindBan, Ban: raftfsm.Ban{Client: id("cat"), Reason: "spam"}})
	r.apply(raftfsm.Command{Kind: raftfsm.KindBlock, Blocks: []raftfsm.BlockList{{User: id("ann"), Blocked: []string{"dan"}}}})
	return r
}

func (r *rig) setRules(rules ...raftfsm.GroupRule) {
	r.apply(raftfsm.Command{Kind: raftfsm.KindGroupRules, GroupRules: rules})
}

func (r *rig) apply(c raftfsm.Command) {
	r.t.Helper()
	data, err := raftfsm.Encode(&c)
	if err != nil {
		r.t.Fatal(err)
	}
	r.index++
	result := r.Table.Apply(&raft.Log{Index: r.index, Term: 1, Data: data})
	if got, ok := result.(raftfsm.Result); !ok || got.Code != wire.OK {
		r.t.Fatalf("%s: %+v", c.Kind, result)
	}
}

func (r *rig) IsMember(_ context.Context, _ wire.Topic, user string) (bool, error) {
	r.reads++
	if r.onRead != nil {
		r.onRead()
	}
	if r.storeDown {
		return false, errors.New("no quorum")
	}
	return user == "ann", nil
}

// StoredGroups has pages of two.
func (r *rig) StoredGroups(_ context.Context, _, after string) (page []string, more bool, _ error) {
	r.reads++
	if r.onRead != nil {
		r.onRead()
	}
	if r.storeDown {
		return nil, false, errors.New("no quorum")
	}
	for _, name := range slices.Sorted(maps.Keys(r.rooms)) {
		if name > after && len(page) < 2 {
			page = append(page, name)
		}
	}
	return page, len(page) == 2, nil
}

func (r *rig) IsRoom(_ context.Context, group wire.Topic) (bool, error) {
	return r.rooms[group.Name], nil
}

func (r *rig) Refresh(context.Context) error {
	r.fences++
	return nil
}

func (r *rig) Ask(ctx context.Context, _ wire.NodeID, _ wire.CallKind, req, _ any) error {
	_, err := r.Guard.HandleFence(ctx, 0, req.(*FenceRequest))
	return err
}

// fakeHost answers about capacity. The fence, which needs the other methods, is tested in clusters.
type fakeHost struct {
	GroupSessions
	r *rig
}

func (h fakeHost) HasCapacity(wire.Topic, int) bool { return !h.r.full }
func (h fakeHost) Has(wire.Topic) bool              { return false }

// withHooks gives the rig hooks that refuse the name "vetoed", and change each payload.
func (r *rig) withHooks() { r.hooks = fakeHooks{r} }

type fakeHooks struct{ r *rig }

func (fakeHooks) WantsMessage(kind wire.Kind) bool { return kind != wire.ToService }
func (fakeHooks) WantsJoins() bool                 { return true }

func (h fakeHooks) Message(_ context.Context, m PendingMessage) ([]byte, *wire.Error) {
	return []byte("changed"), h.decide(m.To)
}

func (h fakeHooks) Join(_ context.Context, j PendingJoin) (Consent, *wire.Error) {
	if why := h.decide(j.Group); why != nil || h.r.hookDown {
		return NoConsent, why
	}
	if h.r.grantsMatching {
		return AllowedMatching, nil
	}
	return Allowed, nil
}

func (h fakeHooks) decide(name string) *wire.Error {
	h.r.asked = append(h.r.asked, name)
	if name == "vetoed" {
		return wire.Errorf(wire.Forbidden, "the back end refuses")
	}
	if name == "unanswered" {
		return wire.Errorf(wire.Busy, "the back end does not answer")
	}
	return nil
}

// fakeClient implements Client.
type fakeClient struct {
	id      wire.ClientID
	grants  *auth.Grants
	program bool
	holder  bool
	device  bool

	hidesSender bool
	private     bool
	relay       uint64
	consents    Consents
}

func (c *fakeClient) Client() wire.ClientID { return c.id }
func (c *fakeClient) Grants() *auth.Grants  { return c.grants }
func (c *fakeClient) Program() (any, bool)  { return nil, c.program }
func (c *fakeClient) OfServer() bool        { return c.program || c.holder }
func (c *fakeClient) IsDevice() bool        { return c.device }
func (c *fakeClient) MostGroups() int       { return 1 }

func (c *fakeClient) Consents() *Consents { return &c.consents }
func (c *fakeClient) HidesSender() bool   { return c.hidesSender }

func (c *fakeClient) IsPrivate() bool { return c.private }
func (c *fakeClient) Relay() uint64   { return c.relay }

func id(name string) wire.ClientID { return wire.ClientID{ID: name} }

func user(name string) *fakeClient { return &fakeClient{id: id(name)} }

func device(name string) *fakeClient { return &fakeClient{id: id(name), device: true} }

// confined returns a client whose token lets it send to and join only what the patterns name.
func confined(name string, patterns ...string) *fakeClient {
	joinable := slices.DeleteFunc(slices.Clone(patterns), func(p string) bool { return strings.HasPrefix(p, "client:") || strings.HasPrefix(p, "user:") })
	sendable := slices.DeleteFunc(slices.Clone(patterns), func(p string) bool { return strings.HasPrefix(p, "service:") })
	grants, err := auth.ParseGrants("the token", auth.Lists{Send: &sendable, Join: &joinable})
	if err != nil {
		panic(err)
	}
	return &fakeClient{id: id(name), grants: grants.For(id(name))}
}

func outside() bool { return false }
func inside() bool  { return true }
