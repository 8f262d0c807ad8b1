package adminseam

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// plain has the defaults of Backend. Its list of filters is empty, and all else is not found.
type plain struct{}

func missing(text string) error { return admin.Errorf(admin.StatusNotFound, "%s", text) }

func (plain) MQTTSessions(context.Context, admin.GroupQuery) (admin.MQTTSessionPage, error) {
	return admin.MQTTSessionPage{}, missing("this server has no MQTT")
}

func (plain) DeleteMQTTSession(context.Context, wire.ClientID) error {
	return missing("this server has no MQTT")
}

func (plain) Retained(context.Context, string, admin.GroupQuery) (admin.RetainedPage, error) {
	return admin.RetainedPage{}, missing("this server has no MQTT")
}

func (plain) DeleteRetained(context.Context, string, string) error {
	return missing("this server has no MQTT")
}

func (plain) Filters(context.Context, admin.GroupQuery) (admin.FilterPage, error) {
	return admin.FilterPage{}, nil
}

func (plain) Group(context.Context, wire.Topic) (admin.GroupSettings, error) {
	return admin.GroupSettings{}, missing("this server has no private groups")
}

func (plain) SetGroup(context.Context, wire.Topic, admin.GroupChange) (admin.GroupSettings, error) {
	return admin.GroupSettings{}, missing("this server has no private groups")
}

func (plain) SetMuted(context.Context, wire.Topic, string, bool) error {
	return missing("this server has no private groups")
}

func (plain) SetWriter(context.Context, wire.Topic, string, bool) error {
	return missing("this server has no private groups")
}

func (plain) GroupDefaults(context.Context) (admin.GroupDefaults, error) {
	return admin.GroupDefaults{}, missing("this server has no private groups")
}

func (plain) SetGroupDefault(context.Context, string, string) error {
	return missing("this server has no private groups")
}

func (plain) Changes(context.Context, admin.ChangeQuery) (admin.ChangePage, error) {
	return admin.ChangePage{}, missing("this server has no feed of changes")
}

func (plain) StoreQuotas(context.Context) (admin.StoreQuotas, error) {
	return admin.StoreQuotas{}, missing("this server has no quotas")
}

func (plain) SetStoreQuota(context.Context, string, uint64) error {
	return missing("this server has no quotas")
}

func (plain) RemoveStoreQuota(context.Context, string) error {
	return missing("this server has no quotas")
}

func (plain) SetBlocked(context.Context, wire.ClientID, string, bool) error {
	return missing("this server does not know blocking")
}

func (plain) Blocked(context.Context, wire.ClientID) ([]string, error) {
	return nil, missing("this server does not know blocking")
}

func (plain) Recent(context.Context) (admin.Recent, error) {
	return admin.Recent{}, missing("this server keeps no figures")
}
