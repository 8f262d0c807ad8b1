package mqttmsg

// Details are what a message of an MQTT client has beside its topic and payload. Recipients get its
// properties as they are: a hook can refuse the message, but not change them.
type Details struct {
	QoS    uint8
	Retain bool
	Will   bool // it is to be published when the connection ends

	// The properties of MQTT 5.
	ContentType     string
	ResponseTopic   string
	CorrelationData []byte
	UserProperties  [][2]string // names and values, in their order; a name may repeat
}
