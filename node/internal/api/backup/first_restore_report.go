package backup

import (
	"encoding/json"
	"fmt"
	"time"

	"imroute/node/datadir"
)

// This file has what the cluster's health says about restores.

const (
	restoreRecordFile datadir.Secret = "restored.json"
	// recordLasts is how long health names a restore.
	recordLasts = 7 * 24 * time.Hour
)

// restoreRecord describes the last restore that this node has carried out.
type restoreRecord struct {
	At      time.Time `json:"at"`
	Cluster string    `json:"cluster"`
	Made    time.Time `json:"made,omitzero"`
	Hints   []string  `json:"hints,omitempty"` // see Config.SourceHints
}

// loadRestoreRecord returns the zero record for a missing or damaged file.
func loadRestoreRecord(dir *datadir.Dir) (r restoreRecord) {
	if saved, err := dir.Secret(restoreRecordFile); err != nil || json.Unmarshal(saved, &r) != nil {
		return restoreRecord{}
	}
	return r
}

// Record follows each restore at this node, also into a running cluster. made is zero for a backup without a date.
func (g *FirstRestore) Record(cluster string, made time.Time) {
	r := restoreRecord{At: g.cfg.Node.Now().UTC(), Cluster: cluster, Made: made}
	if g.Pending() && g.cfg.SourceHints != nil {
		r.Hints = g.cfg.SourceHints()
	}
	g.last.Store(&r)
	encoded, err := json.Marshal(r)
	if err == nil {
		err = g.cfg.Dir.SetSecret(restoreRecordFile, encoded)
	}
	if err != nil {
		g.cfg.Log.Warn("health names this restore only until the node stops", "err", err)
	}
}

func (r *restoreRecord) describe(node string) string {
	backup := "an undated backup of cluster " + r.Cluster
	if !r.Made.IsZero() {
		backup = fmt.Sprintf("the backup of cluster %s from %s, which was %s old", r.Cluster, r.Made.Format(time.RFC3339), age(r.At.Sub(r.Made)))
	}
	return fmt.Sprintf("at %s, node %s restored %s. Later changes of that cluster are missing", r.At.Format(time.RFC3339), node, backup)
}

func age(d time.Duration) string {
	switch hours := int(d.Hours()); {
	case hours >= 48:
		return fmt.Sprintf("%d days", hours/24)
	case hours >= 2:
		return fmt.Sprintf("%d hours", hours)
	}
	return fmt.Sprintf("%d min", max(int(d.Minutes()), 0))
}

// Hints names a recent restore, and a --restore-from that does nothing.
func (g *FirstRestore) Hints() (hints []string) {
	if r := g.last.Load(); g.cfg.Node.Now().Sub(r.At) < recordLasts {
		hints = append([]string{r.describe(g.cfg.Name)}, r.Hints...)
	}
	switch {
	case g.cfg.Source == nil || g.Pending():
	case g.skipped:
		hints = append(hints, "node "+g.cfg.Name+": "+skipped+". "+skippedHint)
	default:
		hints = append(hints, "node "+g.cfg.Name+" still has --restore-from: remove it, or the node may restore an old backup when it loses its disk")
	}
	if !g.mayHaveRestored() {
		hints = append(hints, g.secondCluster()...)
	}
	return hints
}

const (
	skipped     = "--restore-from restored nothing at this start, because the node did not bootstrap a cluster"
	skippedHint = "Remove the flag. To restore, run `imctl cluster restore`, or start all nodes with the flag and empty data folders"
)

// Problems reports a restored cluster in the place of another one's member. It accepts the API keys and login tokens of
// the backup, so nobody else notices. For any other node that is only a hint, because addresses may be reused.
func (g *FirstRestore) Problems() []string {
	if g.mayHaveRestored() {
		return g.secondCluster()
	}
	return nil
}

// mayHaveRestored does not ask whose backup it was. The other cluster may itself have been restored from that one.
func (g *FirstRestore) mayHaveRestored() bool {
	return g.cfg.Node.Restored() && (g.cfg.Source != nil || !g.last.Load().At.IsZero())
}

func (g *FirstRestore) secondCluster() []string {
	cluster, from := g.cfg.Node.ExpectedBy()
	if cluster == 0 {
		return nil
	}
	return []string{fmt.Sprintf("another cluster, %016x, still runs at %s and counts the address of node %[3]s as a member's. "+
		"It lacks whatever is stored here. If %[3]s has lost its disk and bootstrapped a second cluster, stop it, move its data folder aside, "+
		"and start it with --join and a token of that cluster, without --bootstrap and --restore-from. "+
		"Otherwise stop that cluster, or run `imctl node remove` there for the lost member", cluster, from, g.cfg.Name)}
}
