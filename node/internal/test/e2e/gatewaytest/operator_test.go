package gatewaytest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
)

// These tests use the lists and repairs of an operator.

func (s *site) wantPrinted(what string, got any, want string) {
	s.T.Helper()
	if fmt.Sprint(got) != want {
		s.T.Errorf("%s: %v, want %s", what, got, want)
	}
}

func (s *site) wantRefusal(what string, err error, want admin.Status) {
	s.T.Helper()
	if e, ok := errors.AsType[*admin.Error](err); !ok || e.Status != want {
		s.T.Errorf("%s: %v, want %s", what, err, want)
	}
}

// awaitFigures takes a line for each kind: its instances, open ids, states, bytes, waiting, failing and set-aside jobs, and schedules.
func (s *site) awaitFigures(want ...string) {
	s.T.Helper()
	api := s.API(s.nodes[0])
	s.Until("the figures of the kinds", func() error {
		list, err := api.Kinds(s.Ctx)
		var got []string
		for _, k := range list.Kinds {
			if n := k.Totals; n != nil && !n.Counting && n.OldestJob.IsZero() == (n.Waiting == 0) {
				got = append(got, fmt.Sprintln(k.Pattern, k.Instances, k.OpenIDs, n.States, n.StateBytes, n.Waiting, n.Failing, n.SetAside, n.Schedules))
			}
		}
		if err == nil && strings.Join(got, "") != strings.Join(want, "\n")+"\n" {
			err = fmt.Errorf("they are %q (%s), want %q", got, list.TotalsError, want)
		}
		return err
	})
}

// jobsOf returns the id, the state and the payload of each job.
func (s *site) jobsOf(q admin.JobQuery) (all []string) {
	s.T.Helper()
	api := s.API(s.nodes[0])
	for q.Limit = 2; ; {
		page, err := api.Jobs(s.Ctx, q)
		s.Must(err)
		for _, j := range page.Jobs {
			all = append(all, fmt.Sprint(j.Client, ":", j.State, ":", *j.Payload))
		}
		if q.Cursor = page.Next; page.Next == "" {
			return all
		}
	}
}

// saved holds an id, and gives it a state.
func (s *site) saved(at hold.IDs, id, state string) *node.Held {
	s.T.Helper()
	h, _ := s.holdLoaded(at, id, node.Handler{})
	s.Must(h.Save(s.Ctx, []byte(state)))
	return h
}

func (s *site) schedule(from hold.IDs, to, key string) {
	s.T.Helper()
	_, err := from.Send(s.Ctx, to, []byte(key), client.Schedule(key, time.Now().Add(time.Hour)), storeTimeout)
	s.Must(err)
}

// metric returns the sum of a series over all nodes.
func (s *site) metric(series string) (sum float64) {
	s.T.Helper()
	for _, n := range s.nodes {
		request, err := http.NewRequestWithContext(s.Ctx, http.MethodGet, "http://"+n.Addrs().Admin+"/metrics", nil)
		s.Must(err)
		request.Header.Set("Authorization", "Bearer "+n.Parts().Secrets.Secrets().AdminToken)
		request.Close = true
		response, err := s.HTTP().Do(request)
		s.Must(err)
		text, err := io.ReadAll(response.Body)
		s.Must(err, response.Body.Close())
		for line := range strings.Lines(string(text)) {
			if value, found := strings.CutPrefix(line, series+" "); found {
				n, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
				s.Must(err)
				sum += n
			}
		}
	}
	return sum
}

func TestOperatorSeesKinds(t *testing.T) {
	testcluster.EachStore(t, func(_ *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		s := &site{c, c.Start(3, store)}
		api, log := s.API(s.nodes[2]), &commandLog{site: s}
		s.Must(s.nodes[1].Declare(s.Ctx, log.kind(func(m node.Message) {
			switch string(m.Payload) {
			case "never":
				m.Refuse(client.Permanent(errBank))
			case "later":
				m.Refuse(client.RetryAfter(time.Hour, errBank))
			}
		})))
		s.awaitFigures("job-* 1 0 0 0 0 0 0 0")
		s.storeWithKeys("job-1", "never", "later", "last")
		s.schedule(s.nodes[0], "job-1", "remind")
		s.schedule(s.nodes[0], "job-mail-1", "digest")
		_, err := api.ReplaceState(s.Ctx, "job-mail-1", []byte("12345"), admin.ReplaceStateOptions{IfVersion: new(uint64(0))})
		s.Must(err)
		s.awaitFigures("job-* 1 1 1 5 2 1 1 2")

		_, err = api.AddKind(s.Ctx, "job-mail-*")
		s.Must(err)
		s.storeWithKeys("job-mail-1", "mail")
		s.awaitFigures("job-* 1 1 0 0 2 1 1 1", "job-mail-* 0 0 1 5 1 0 0 1")
		s.AwaitProblem(s.nodes[0], `jobs wait for the kind "job-mail-*", and no instance serves it: 1`)
		for name, want := range map[string]string{
			"instances": "1 0", "open_ids": "1 0", "states": "0 1", "state_bytes": "0 5",
			"waiting_jobs": "2 1", "failing_jobs": "1 0", "set_aside_jobs": "1 0", "schedules": "1 1",
		} {
			s.wantPrinted(name, fmt.Sprint(s.metric("imroute_kind_"+name+`{kind="job-*"}`), s.metric("imroute_kind_"+name+`{kind="job-mail-*"}`)), want)
		}
		if age := s.metric(`imroute_kind_oldest_job_seconds{kind="job-*"}`); age <= 0 || age > 300 {
			s.T.Errorf("the oldest job has waited for %v s", age)
		}

		s.wantPrinted("the kind's jobs", s.jobsOf(admin.JobQuery{Kind: "job-*"}), "[job-1:set_aside:never job-1:retrying:later job-1:waiting:last]")
		s.wantPrinted("all that wait", s.jobsOf(admin.JobQuery{State: admin.JobsWaiting}), "[job-1:retrying:later job-1:waiting:last job-mail-1:waiting:mail]")
		s.wantPrinted("by its key", s.jobsOf(admin.JobQuery{Client: "job-1", Key: "last"}), "[job-1:waiting:last]")
		s.wantPrinted("by another key", s.jobsOf(admin.JobQuery{Client: "job-1", Key: "mail"}), "[]")
		s.wantPrinted("the kind of an id that is not open", s.Route(s.nodes[0], "job-mail-1").Kind, "job-mail-*")

		discarded, err := api.DiscardSchedules(s.Ctx, admin.ScheduleSelection{Kind: "job-*"})
		schedules, errList := api.Schedules(s.Ctx, admin.IDSelection{}, "", 0)
		s.Must(err, errList)
		s.wantPrinted("the schedules", fmt.Sprint(discarded.Count, len(schedules.Schedules), " ", schedules.Schedules[0].Key), "1 1 digest")
		_, err = api.DiscardJobs(s.Ctx, admin.JobSelection{Kind: "job-*"})
		s.wantRefusal("a discard without a state", err, admin.StatusBadRequest)
		jobs, err := api.DiscardJobs(s.Ctx, admin.JobSelection{Kind: "job-*", State: admin.JobsAll})
		mails, errMails := api.DiscardJobs(s.Ctx, admin.JobSelection{Kind: "job-mail-*", State: admin.JobsWaiting})
		s.Must(err, errMails, api.RemoveKind(s.Ctx, "job-mail-*", true))
		s.wantPrinted("the discarded jobs", fmt.Sprint(jobs.Count, mails.Count), "3 1")
		s.awaitFigures("job-* 1 1 1 5 0 0 0 1")
		log.wants("never", "later")
		s.awaitStatus("job-1", "last", client.MessageStatus{State: client.MessageFailed, Error: "an operator has discarded the job"})
		s.AwaitHealthy(s.nodes[0])
	})
}

func TestRetriedJobWaits(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		log, g := &commandLog{site: s}, s.guestAt(s.nodes[1])
		s.Must(g.Declare(s.Ctx, log.kind(func(m node.Message) { m.Refuse(client.Permanent(errBank)) })))
		s.storeWithKeys("job-1", "charge")
		s.awaitFailed("job-1 set_aside 1")
		g.Close()
		_, err := s.API(s.nodes[0]).RetryJobs(s.Ctx, admin.JobSelection{Prefix: new("")})
		s.Must(err)
		s.wantPrinted("the jobs", s.jobsOf(admin.JobQuery{}), "[job-1:waiting:charge]")
		s.awaitFigures("job-* 0 0 0 0 1 0 0 0")
	})
}

func TestReplacedStateIsTheNextAnswer(t *testing.T) {
	onNodeAndGuest(t, func(_ *testing.T, s *site, at hold.Instance) {
		api := s.API(s.nodes[2])
		s.Must(at.Declare(s.Ctx, new(committing).kind()))
		s.wantCount(s.nodes[0], "counter-1", "1")
		read, err := api.State(s.Ctx, "counter-1")
		s.Must(err)
		s.wantPrinted("the state", fmt.Sprint(*read.Value, " ", read.JSON, " ", read.Kind), "1 true counter-*")
		s.wantCount(s.nodes[0], "counter-1", "2")

		replace := func(id, value string, version *uint64) (admin.State, error) {
			return api.ReplaceState(s.Ctx, id, []byte(value), admin.ReplaceStateOptions{IfVersion: version})
		}
		_, err = replace("counter-1", "40", &read.Version)
		s.wantRefusal("an old version", err, admin.StatusVersionMismatch)
		_, err = replace("counter-1", "40", new(uint64(0)))
		s.wantRefusal("a state that exists", err, admin.StatusVersionMismatch)
		_, err = replace("counter-1", "{broken", nil)
		s.wantRefusal("no JSON", err, admin.StatusBadRequest)
		_, err = replace("countr-1", "40", nil)
		s.wantRefusal("a mistyped id", err, admin.StatusNotFound)
		_, err = replace("counter-1", strings.Repeat("1", int(read.MaxBytes)+1), nil)
		s.wantRefusal("a large value", err, admin.StatusTooLarge)

		first, err := replace("counter-1", "30", nil)
		s.Must(err)
		_, err = replace("counter-1", "40", &first.Version)
		s.Must(err)
		s.wantCount(s.nodes[0], "counter-1", "41")

		h := s.saved(at, "cart", "7")
		_, err = replace("cart", "8", nil)
		s.Must(err)
		s.expectKicked(h)
	})
}

func TestDeletedIDSparesWhatItHasSent(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		api := s.API(s.nodes[0])
		s.addKind()
		h := s.saved(s.nodes[1], "job-1", "7")
		h2 := s.saved(s.nodes[1], "job-10", "7")
		s.Must(h.Save(s.Ctx, []byte("8"), outgoing(client.ToClient("job-2"), "sent"), outgoing(client.ToClient("bob"), "hi")))
		s.schedule(s.nodes[0], "job-1", "remind")
		s.schedule(s.nodes[0], "job-10", "remind")
		deleted, err := api.DeleteID(s.Ctx, "", "job-1")
		s.Must(err)
		s.wantPrinted("the deletion", deleted, "{job-1 true 0 1}")
		s.expectKicked(h)
		s.expectHeld(h2)

		s.storeWithKeys("job-1", "a", "b")
		s.Dial("ann", s.nodes[0]).Stores(client.ToClient("job-1"), "chat")
		deleted, err = api.DeleteID(s.Ctx, "", "job-1")
		s.Must(err)
		s.wantPrinted("the second deletion", deleted, "{job-1 false 3 0}")
		s.awaitFigures("job-* 0 1 1 1 1 0 0 1")
		_, err = api.State(s.Ctx, "job-1")
		s.wantRefusal("the state", err, admin.StatusNotFound)
		page, err := api.Messages(s.Ctx, admin.ConversationRef{User: "bob", Kind: wire.ToUser, With: "job-1"}, admin.MessageQuery{})
		s.Must(err)
		s.wantPrinted("the messages to bob", len(page.Messages), "1")

		log := &commandLog{site: s}
		s.Must(s.nodes[2].Declare(s.Ctx, log.kind(nil)))
		log.wantsOnly("sent")
	})
}

func TestDiscardedJobCannotCommit(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		kind, began, resume := new(committing).kind(), make(chan struct{}), make(chan struct{})
		open := kind.Open
		kind.Open = func(ctx context.Context, h *node.Held) (node.Handler, error) {
			handler, err := open(ctx, h)
			return node.Handler{Message: func(m node.Message) {
				if string(m.Payload) == "slow" {
					close(began)
					<-resume
				}
				handler.Message(m)
			}}, err
		}
		s.Must(s.nodes[1].Declare(s.Ctx, kind))
		s.storeWithKeys("counter-1", "first", "slow", "next", "last")
		<-began
		done, err := s.API(s.nodes[0]).DiscardJobs(s.Ctx, admin.JobSelection{Client: "counter-1", State: admin.JobsWaiting})
		close(resume)
		s.Must(err)
		s.wantPrinted("the discarded jobs", done.Count, "3")
		time.Sleep(5 * time.Second)
		s.wantCount(s.nodes[0], "counter-1", "2")
	})
}

func TestHealthNamesALargeState(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		h := s.saved(s.nodes[1], "cart", strings.Repeat("x", 830_000))
		s.AwaitHealthy(s.nodes[0])
		s.Must(h.Save(s.Ctx, make([]byte, 840_000)))
		isNamed := func() bool {
			status, err := s.nodes[0].Parts().ClusterStatus(s.Ctx)
			s.Must(err)
			return strings.Contains(strings.Join(status.Hints, "; "), `840000 of 1048576 bytes in the state of the id "cart"`)
		}
		s.AwaitHealthy(s.nodes[0])
		s.wantPrinted("a hint names the id", isNamed(), "true")
		_, err := s.API(s.nodes[0]).ReplaceState(s.Ctx, "cart", []byte("small"), admin.ReplaceStateOptions{})
		s.Must(err)
		s.wantPrinted("a hint names the small state", isNamed(), "false")
	})
}

func TestStatesOfTheLastReleaseAreCounted(t *testing.T) {
	testcluster.Virtual(t, func(_ *testing.T, c *testcluster.Cluster) {
		s := &site{c, []*node.Node{c.Found("n1", func(cfg *node.Config) { cfg.FeatureLevel = raftfsm.ProgramFeatureLevel - 1 })}}
		api := s.API(s.nodes[0])
		s.addKind()
		s.saved(s.nodes[0], "job-1", "1")
		s.saved(s.nodes[0], "job-2", "22")
		s.schedule(s.nodes[0], "job-1", "remind")
		_, err := api.ReplaceState(s.Ctx, "job-1", []byte("2"), admin.ReplaceStateOptions{Force: true})
		s.wantRefusal("a replacement before the upgrade", err, admin.StatusConflict)
		state, err := api.State(s.Ctx, "job-2")
		s.Must(err)
		s.wantPrinted("a state before the upgrade", *state.Value, "22")

		addrs := s.nodes[0].Addrs()
		s.Stop(s.nodes[0])
		s.nodes[0] = s.StartNode(s.Again("n1", addrs))
		api = s.API(s.nodes[0])
		_, err = api.RaiseFeatureLevel(s.Ctx)
		s.Must(err)
		listed := func(want string) {
			page, err := api.States(s.Ctx, admin.IDSelection{}, "", 0)
			s.Must(err)
			s.wantPrinted("the states", fmt.Sprint(page.States, page.Unnamed, page.Counting), want)
		}
		listed("[] 2 false")
		s.holdLoaded(s.nodes[0], "job-2", node.Handler{})
		listed("[{job-2 2}] 1 false")
		schedules, err := api.Schedules(s.Ctx, admin.IDSelection{Kind: "job-*"}, "", 0)
		s.Must(err)
		s.wantPrinted("the schedules", len(schedules.Schedules), "1")
	})
}

func (s *site) withKey(scope string, tenant *string) *admin.Client {
	key, err := s.API(s.nodes[0]).CreateAPIKey(s.Ctx, admin.APIKeyRequest{Scopes: []string{scope}, Tenant: tenant})
	s.Must(err)
	api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{s.nodes[0].Addrs().Admin}, Token: key.Key, DialContext: s.DialContext})
	s.Must(err)
	s.T.Cleanup(api.Close)
	return api
}

func TestKeysLimitWhatAnOperatorSees(t *testing.T) {
	testcluster.Virtual(t, func(_ *testing.T, c *testcluster.Cluster) {
		s := &site{c, []*node.Node{c.Found("n1", func(cfg *node.Config) { cfg.Dev = false })}}
		s.addKind()
		s.saved(s.nodes[0], "job-1", "7")
		s.storeWithKeys("job-2", "secret")
		s.schedule(s.nodes[0], "job-2", "remind")
		reader, historian, ofTenant := s.withKey("read", nil), s.withKey("history", nil), s.withKey("history", new("acme"))

		_, errKinds := reader.Kinds(s.Ctx)
		_, errState := historian.State(s.Ctx, "job-1")
		s.Must(errKinds, errState)
		_, err := reader.State(s.Ctx, "job-1")
		s.wantRefusal("a state without history", err, admin.StatusForbidden)
		_, err = reader.Jobs(s.Ctx, admin.JobQuery{})
		s.wantRefusal("jobs without history", err, admin.StatusForbidden)
		_, err = historian.DeleteID(s.Ctx, "", "job-1")
		s.wantRefusal("a deletion without admin", err, admin.StatusForbidden)

		_, err = ofTenant.State(s.Ctx, "job-1")
		s.wantRefusal("the state of another tenant", err, admin.StatusNotFound)
		_, err = ofTenant.Jobs(s.Ctx, admin.JobQuery{Kind: "job-*"})
		s.wantRefusal("the kind of another tenant", err, admin.StatusNotFound)
		states, errStates := ofTenant.States(s.Ctx, admin.IDSelection{}, "", 0)
		jobs, errJobs := ofTenant.Jobs(s.Ctx, admin.JobQuery{})
		schedules, errSchedules := ofTenant.Schedules(s.Ctx, admin.IDSelection{}, "", 0)
		s.Must(errStates, errJobs, errSchedules)
		s.wantPrinted("the lists of another tenant", fmt.Sprint(states.States, jobs.Jobs, schedules.Schedules), "[] [] []")
	})
}
