package admin

// MQTTConnection is what an MQTT client has sent in its CONNECT.
type MQTTConnection struct {
	// as the client has sent it, cut after 255 bytes; a login with a token or a certificate need not prove it
	UserName         string    `json:"user_name,omitempty"`
	Version          string    `json:"version"`            // of MQTT, such as 3.1.1 or 5.0
	KeepAliveSeconds uint32    `json:"keep_alive_seconds"` // in force, which may be less than the client asked for; 0: none
	Will             *MQTTWill `json:"will,omitzero"`
}

// MQTTWill describes the message that is published if a client's connection is lost.
type MQTTWill struct {
	Topic        string `json:"topic"`
	QoS          uint32 `json:"qos"`
	Retain       bool   `json:"retain"`
	Size         uint32 `json:"size"` // of the payload in bytes
	DelaySeconds uint32 `json:"delay_seconds"`
}
