package client

import (
	"imroute/mesh/wire"
	"imroute/node/internal/transport/wsconn"
)

// binaryWebSocket carries the bytes of a TCP connection in binary messages.
type binaryWebSocket struct {
	socket
	conn *wsconn.Conn

	// Owned by read.
	frames *wire.FrameReader
	frame  wire.Frame // the last one read

	batch wsconn.Batch // owned by write
}

func newBinaryWebSocket(s socket, conn *wsconn.Conn) *binaryWebSocket {
	return &binaryWebSocket{socket: s, conn: conn, frames: wire.NewFrameReader(new(conn.Stream()), maxReceive)}
}

func (t *binaryWebSocket) read() (*wire.Frame, error) {
	err := t.frames.Next(&t.frame)
	if err != nil && lostKick(err, &t.frame) {
		err = nil
	}
	return &t.frame, err
}

func (t *binaryWebSocket) write(b []byte) (int, error) {
	t.batch.Begin(t.conn, wsconn.StreamSize(len(b)))
	t.batch.AddStream(b)
	_, err := t.conn.Send(&t.batch)
	return len(b), err // as in wsTransport.write
}
