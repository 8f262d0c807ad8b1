package metrics

import (
	"context"

	"imroute/node/admin"
)

// kinds has the figures of `imctl kind list`. Each node reports its own sessions, and only the writer what is stored. So their sum
// over all nodes is right.
func (p *Parts) kinds(v *Values) {
	sessions := p.KindSessions()
	GaugeBy(v, "imroute_kind_instances", "Instances of a kind at this node.", "kind", sessions.Instances)
	GaugeBy(v, "imroute_kind_open_ids", "Ids of a kind that are open at this node.", "kind", sessions.OpenIDs)

	var totals map[string]*admin.KindTotals
	if p.Coordinator.Status().Writes {
		ctx, cancel := context.WithTimeout(context.Background(), storedWait)
		defer cancel()
		totals, _ = p.KindTotals(ctx) // the store's own metrics show a failure
	}
	gauge := func(name, help string, figure func(*admin.KindTotals) float64) {
		values := make(map[string]float64, len(totals))
		for pattern, t := range totals {
			values[pattern] = figure(t)
		}
		GaugeBy(v, name, help+" Only the writer reports it.", "kind", values)
	}
	gauge("imroute_kind_states", "Ids of a kind that have a state.", func(t *admin.KindTotals) float64 { return float64(t.States) })
	gauge("imroute_kind_state_bytes", "Size of the states of a kind.", func(t *admin.KindTotals) float64 { return float64(t.StateBytes) })
	gauge("imroute_kind_waiting_jobs", "Jobs in the queues of a kind, including those that are failing.",
		func(t *admin.KindTotals) float64 { return float64(t.Waiting) })
	gauge("imroute_kind_failing_jobs", "Jobs of a kind that have failed, and hold up the later jobs of their ids.",
		func(t *admin.KindTotals) float64 { return float64(t.Failing) })
	gauge("imroute_kind_set_aside_jobs", "Jobs of a kind that are set aside, and wait for an operator.",
		func(t *admin.KindTotals) float64 { return float64(t.SetAside) })
	gauge("imroute_kind_schedules", "Messages that are scheduled for the ids of a kind.", func(t *admin.KindTotals) float64 { return float64(t.Schedules) })
	gauge("imroute_kind_oldest_job_seconds", "Age of the oldest job in the queues of a kind; 0 if none waits.", func(t *admin.KindTotals) float64 {
		if t.Waiting == 0 {
			return 0
		}
		return max(p.Clock.Now().Sub(t.OldestJob).Seconds(), 0)
	})
}
