package api

import (
	"context"
	"fmt"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// StoreStatus asks all nodes. It needs no writer.
func (s *Service) StoreStatus(ctx context.Context) (admin.StoreStatus, error) {
	if err := s.caughtUp(); err != nil {
		return admin.StoreStatus{}, err
	}
	out := s.Member.Survey(ctx).StoreStatus()
	out.Database = s.Coordinator.InDatabase()
	return out, nil
}

// VerifyStore reads all copies of the stored conversations, which may take minutes.
func (s *Service) VerifyStore(ctx context.Context) (admin.StoreCheck, error) {
	copies, err := s.Coordinator.Verify(ctx)
	out := admin.StoreCheck{Agree: err == nil, Nodes: []admin.StoreCheckNode{}}
	for _, c := range copies {
		if c.Err == nil && !c.Copy {
			continue
		}
		n := admin.StoreCheckNode{Name: c.Node.Name, Rows: uint64(c.Rows)}
		if c.Err != nil {
			n.Error, _, _ = strings.Cut(c.Err.Error(), "\n")
		} else {
			n.Checksum = fmt.Sprintf("%016x", c.Sum)
		}
		out.Nodes = append(out.Nodes, n)
		out.Agree = out.Agree && c.Err == nil && n.Checksum == out.Nodes[0].Checksum
	}
	return out, err
}

func (s *Service) StoreRules(ctx context.Context) ([]admin.StoreRule, error) {
	r, err := s.read(ctx, store.RulesQuery{})
	out := []admin.StoreRule{}
	for _, c := range r.Changes {
		var rule store.Rules
		if err := wire.Unmarshal(c.Payload, &rule); err != nil {
			return nil, err
		}
		out = append(out, admin.StoreRule{
			Tenant: c.Tenant, Group: c.To.Name, AgeSeconds: uint32(rule.Age / time.Second), Count: uint32(rule.Count), Bytes: uint32(rule.Bytes),
		})
	}
	return out, err
}

// SetStoreRule replaces the rule of that tenant and group. The call may be repeated.
func (s *Service) SetStoreRule(ctx context.Context, r admin.StoreRule) error {
	rules, err := wire.Marshal(store.Rules{Age: time.Duration(r.AgeSeconds) * time.Second, Count: uint64(r.Count), Bytes: uint64(r.Bytes)})
	if err != nil {
		return err
	}
	return s.setRules(ctx, r.Tenant, r.Group, rules)
}

// RemoveStoreRule may be repeated.
func (s *Service) RemoveStoreRule(ctx context.Context, tenant, group string) error {
	return s.setRules(ctx, tenant, group, nil)
}

// setRules may have to wait until the nodes have made the store.
func (s *Service) setRules(ctx context.Context, tenant, group string, rules []byte) error {
	_, err := s.Coordinator.DoAll(ctx, 3*storeWait, store.RuleSetting{Tenant: tenant, Group: group, Rules: rules}.Op())
	return err
}

// AcknowledgeLoss ends the report that the store has lost messages.
func (s *Service) AcknowledgeLoss(ctx context.Context) error {
	return s.Coordinator.AcknowledgeLoss(ctx)
}
