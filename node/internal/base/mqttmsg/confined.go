package mqttmsg

// Confine marks the properties of a stored direct message, so that no other device of the user gets
// it, not even with an SDK. The mark is in From, which such properties do not use otherwise, so the stored format
// needs no field for it.
func (m *Message) Confine(device string) { m.Topic, m.From = device, device }

// ConfinedTo returns the device of Confine from encoded properties, or "".
func ConfinedTo(props []byte) string {
	if m, err := Decode(props); err == nil {
		return m.From
	}
	return ""
}
