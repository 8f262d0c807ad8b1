package store

import "bytes"

// A target is one thing that an op overwrites in its conversation or message: see Traits. The names go
// into stored hashes, so they must never change.
const (
	targetData     = "data"
	targetMuted    = "muted"
	targetOwnData  = "own_data"
	targetRoomData = "room_data"
	targetHistory  = "history"
)

func only(target string) func(*Op) []string {
	targets := []string{target}
	return func(*Op) []string { return targets }
}

func endTargets(o *Op) []string {
	if o.Data == "" {
		return nil
	}
	return []string{targetData}
}

func omitData(o *Op, _ string) { o.Data = "" }

func reactionTargets(o *Op) []string { return []string{"reaction " + string(o.Payload)} }

func preferenceTargets(o *Op) (targets []string) {
	if o.Payload[0]&setsMuted != 0 {
		targets = append(targets, targetMuted)
	}
	if o.Payload[0]&setsOwnData != 0 {
		targets = append(targets, targetOwnData)
	}
	return targets
}

func omitPreference(o *Op, target string) {
	o.Payload = bytes.Clone(o.Payload)
	if target == targetMuted {
		o.Payload[0] &^= setsMuted
	} else {
		o.Payload[0] &^= setsOwnData
	}
}

func roomTargets(o *Op) (targets []string) {
	setting := settingOf(o)
	if setting.Data != nil {
		targets = append(targets, targetRoomData)
	}
	if setting.AllHistory != nil {
		targets = append(targets, targetHistory)
	}
	return targets
}

func omitRoomSetting(o *Op, target string) {
	setting := settingOf(o)
	if target == targetRoomData {
		setting.Data = nil
	} else {
		setting.AllHistory = nil
	}
	o.Payload = setting.Op(o.Tenant, o.To.Name).Payload
}
