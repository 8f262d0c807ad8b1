package faults

import "slices"

// visit is what a new MQTT client met at a node that said it was ready.
type visit struct {
	Node       string
	Subscribed bool     // it got CONNACK and SUBACK
	Unanswered bool     // its publish needed an acknowledgement, and got none or a refusal
	Heard      []string // the nodes whose visitors' messages it got
}

// checkServing: some node is ready, and all that are ready serve their clients and reach each other's.
func checkServing(all []*visit) (out []string) {
	if len(all) == 0 {
		return []string{"no node is ready"}
	}
	for _, v := range all {
		if !v.Subscribed {
			out = append(out, v.Node+" is ready, but answers no CONNECT or SUBSCRIBE")
			continue
		}
		if v.Unanswered {
			out = append(out, v.Node+" is ready, but acknowledges no PUBLISH")
		}
		for _, from := range all {
			if from.Subscribed && !slices.Contains(v.Heard, from.Node) {
				out = append(out, from.Node+" and "+v.Node+" are ready, but the second misses a message of the first")
			}
		}
	}
	return out
}
