package hold

import (
	"context"

	"imroute/node/client"
)

// MessageStatus is client.Client.MessageStatus for the messages of Send.
func (p *program) MessageStatus(ctx context.Context, to, key string) (client.MessageStatus, error) {
	self, _, err := p.itselfFor(ctx, nil, nil)
	if err != nil {
		return client.MessageStatus{}, err
	}
	defer self.leave()
	return self.MessageStatus(ctx, to, key)
}

// CancelMessage is client.Client.CancelMessage for the messages of Send.
func (p *program) CancelMessage(ctx context.Context, to, key string) error {
	self, _, err := p.itselfFor(ctx, nil, nil)
	if err != nil {
		return err
	}
	defer self.leave()
	return self.CancelMessage(ctx, to, key)
}
