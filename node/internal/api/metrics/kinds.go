package metrics

import (
	"imroute/node/hold"
)

// kinds adds the kinds of the program around the node.
func (p *Parts) kinds(v *Values) {
	all := p.Figures.Kinds()
	each := func(value func(hold.KindStats) float64) map[string]float64 {
		values := map[string]float64{}
		for pattern, s := range all {
			values[pattern] = value(s)
		}
		return values
	}
	GaugeBy(v, "imroute_kind_ids", "Ids of a kind that this node's program holds.", "kind",
		each(func(s hold.KindStats) float64 { return float64(s.IDs) }))
	GaugeBy(v, "imroute_kind_waiting_messages", "Messages that those ids have taken and not begun.", "kind",
		each(func(s hold.KindStats) float64 { return float64(s.Waiting) }))
	CounterBy(v, "imroute_kind_starts_total", "Ids of a kind that this node's program has opened.", "kind",
		each(func(s hold.KindStats) float64 { return float64(s.Starts) }))
	CounterBy(v, "imroute_kind_failed_starts_total", "Ids of a kind that this node's program has failed to open.", "kind",
		each(func(s hold.KindStats) float64 { return float64(s.FailedStarts) }))
	CounterBy(v, "imroute_kind_panics_total", "Panics in the opening and the handlers of a kind.", "kind",
		each(func(s hold.KindStats) float64 { return float64(s.Panics) }))
	CounterBy(v, "imroute_kind_messages_total", "Messages whose handler has ended, by kind.", "kind",
		each(func(s hold.KindStats) float64 { return float64(s.Handled) }))
	CounterBy(v, "imroute_kind_handler_seconds_total", "Time in those handlers.", "kind",
		each(func(s hold.KindStats) float64 { return s.HandlerTime.Seconds() }))
}
