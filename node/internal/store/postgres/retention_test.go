package postgres

import (
	"math/rand/v2"
	"testing"
	"time"

	"imroute/node/internal/store"
	"imroute/node/internal/store/storetest"
	"imroute/testdata/kit/seed"
)

func (r *rig) retainer() *storetest.Retainer {
	return &storetest.Retainer{T: r.t, Store: r.storage}
}

func TestRetentionFollowsModel(t *testing.T) {
	newRig(t).retainer().FollowModel(rand.New(rand.NewPCG(seed.Of(t), 1)))
}

func TestRetentionReadsLittle(t *testing.T) {
	r := newRig(t)
	retainer, cost := r.retainer(), func(work func()) int { return r.cost(rowsSeen, work) }
	retainer.IdlePasses(cost)
	retainer.LongConversation(cost)
}

func TestMarksGoWithMessages(t *testing.T) { newRig(t).retainer().MarksGoWithMessages() }

func TestUnsentMarksStay(t *testing.T) { newRig(t).retainer().UnsentMarksStay() }

// TestDeletionsShareStatements: a trigger counts those that delete messages.
func TestDeletionsShareStatements(t *testing.T) {
	r := newRig(t)
	retainer := r.retainer()
	retainer.Greet(0, 2*store.StepOps)
	retainer.Keep("", "", &store.Rules{Age: time.Hour})
	r.server.Exec(`create table statements (n int);
		create function count_statement() returns trigger language plpgsql as 'begin insert into statements values (1); return null; end';
		create trigger counted after delete on imroute.change for each statement execute function count_statement();
		create trigger counted after insert on imroute.deletion for each statement execute function count_statement()`)
	retainer.Pass(time.Now().Add(2 * time.Hour))
	if statements, left := r.number("select count(*) from statements"), retainer.Count(store.Send); statements > 20 || left > 0 {
		t.Errorf("%d statements left %d messages", statements, left)
	}
}

func TestEndedMembershipsAreDropped(t *testing.T) {
	r := newRig(t)
	r.retainer().EndedMemberships(func() int { return r.number("select count(*) from imroute.span") })
}

func TestSpansOutOfOrder(t *testing.T) { newRig(t).retainer().SpansOutOfOrder() }

func TestRuleChangeEndsPass(t *testing.T) { newRig(t).retainer().RuleChangeEndsPass() }

func BenchmarkIdlePass(b *testing.B) {
	storetest.BenchmarkIdlePass(b, func(t testing.TB) store.Storage { return newRig(t).storage })
}

// BenchmarkExpiry compares the time that retention takes for a message with the time that storing it took.
func BenchmarkExpiry(b *testing.B) {
	const messages = 20_000
	for name, each := range map[string]int{"one in each conversation": 1, "ten in each conversation": 10} {
		b.Run(name, func(b *testing.B) {
			retainer := newRig(b).retainer()
			retainer.Keep("", "", &store.Rules{Age: time.Hour})
			retainer.Greet(0, messages/each) // so that the conversations exist
			retainer.Pass(time.Now().Add(2 * time.Hour))
			var storing, expiring time.Duration
			for b.Loop() {
				began := time.Now()
				for range each {
					retainer.Greet(0, messages/each)
				}
				stored := time.Now()
				retainer.Pass(stored.Add(2 * time.Hour))
				storing, expiring = storing+stored.Sub(began), expiring+time.Since(stored)
			}
			if left := retainer.Count(store.Send); left > 0 {
				b.Fatalf("%d messages are left", left)
			}
			b.ReportMetric(float64(storing.Microseconds())/float64(b.N*messages), "µs/stored")
			b.ReportMetric(float64(expiring.Microseconds())/float64(b.N*messages), "µs/expired")
			b.ReportMetric(float64(expiring)/float64(storing), "expired/stored")
		})
	}
}
