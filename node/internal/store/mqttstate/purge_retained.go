package mqttstate

// AddRetained makes p delete the retained message of a topic, if that is still the one at this position.
func (p *Purge) AddRetained(t Topic, at uint64) {
	p.Messages, p.Retained = append(p.Messages, at), append(p.Retained, retainedKey(t.Tenant, t.Name))
}
