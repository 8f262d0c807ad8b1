package metrics

// hooks has the decisions on messages and joins, and the change events. All values are 0 on a
// node without them.
func (p *Parts) hooks(v *Values) {
	st := p.Hooks.Stats()
	CounterBy(v, "imroute_hook_messages_total", "Messages for the message hook, by result: allowed, changed, refused, failed (--hook-failure decided) or overloaded.", "result", st.Messages)
	CounterBy(v, "imroute_hook_joins_total", "Joins for the join hook, by result: allowed, refused, failed (--hook-failure decided) or overloaded.", "result", st.Joins)
	HistogramBy(v, "imroute_hook_seconds", "Time that a hook took for one decision.", "hook", st.Took)
	Gauge(v, "imroute_hook_queue_bytes", "Frames of clients that wait for a hook, or for an earlier frame that does.", st.Waiting)
	Gauge(v, "imroute_webhook_change_lag", "Stored changes that the webhook has not accepted yet. Only the writer counts them.", p.Coordinator.FeedLag())
}
