package mqttstate

// Intact reports whether the roster, and the retained topics, can be read beside the batch in progress.
func (l *State) Intact() []bool {
	return []bool{l.meanwhile.intact&roster != 0, l.meanwhile.intact&retainedTopics != 0}
}
