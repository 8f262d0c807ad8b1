package transport

// Terms is what a client has said in its login, for operators. It travels between nodes.
type Terms struct {
	UserName  string `cbor:"1,keyasint,omitempty"`
	Version   string `cbor:"2,keyasint,omitempty"` // of the protocol
	KeepAlive uint16 `cbor:"3,keyasint,omitempty"` // seconds
	Will      *Will  `cbor:"4,keyasint,omitempty"`
}

// Will describes a client's will without its payload.
type Will struct {
	Topic  string `cbor:"1,keyasint"`
	Delay  uint32 `cbor:"2,keyasint,omitempty"` // seconds
	Size   uint16 `cbor:"3,keyasint,omitempty"` // of the payload as the client has sent it, in bytes
	QoS    uint8  `cbor:"4,keyasint,omitempty"`
	Retain bool   `cbor:"5,keyasint,omitempty"`
}
