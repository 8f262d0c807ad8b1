package metrics

import (
	"time"
)

// Upkeep is the state of backups and certificates.
type Upkeep struct {
	LastBackup     time.Time // zero: none
	BackupOverdue  bool
	BackupFailures uint64

	// By the flag or purpose of the certificates: the earliest end in seconds since 1970, and how many end soon.
	CertificateEnds      map[string]int64
	CertificatesExpiring map[string]int
}

func (p *Parts) upkeep(v *Values) {
	u := p.Figures.Upkeep()
	overdue := 0
	if u.BackupOverdue {
		overdue = 1
	}
	Gauge(v, "imroute_backup_last_timestamp_seconds",
		"When the cluster's last automatic backup began; 0 if there is none, or this node lacks `--backup-to`.",
		max(u.LastBackup.Unix(), 0))
	Gauge(v, "imroute_backup_overdue", "1 while the cluster's automatic backup is overdue.", overdue)
	Counter(v, "imroute_backup_failures_total",
		"Failed attempts of this node to make, list or delete automatic backups.", u.BackupFailures)
	GaugeBy(v, "imroute_certificate_expiry_timestamp_seconds",
		"When the first certificate of a flag or purpose expires.", "source", u.CertificateEnds)
	GaugeBy(v, "imroute_certificates_expiring",
		"Certificates that have expired, or do so within 14 days, or within a fifth of their lifetime if that is less.",
		"source", u.CertificatesExpiring)
}

func (p *Parts) quorum(v *Values) {
	members, _, _ := p.Store.Members() // none if the configuration is unreadable
	voters, connected := 0, 0
	for _, m := range members {
		if !m.Voter {
			continue
		}
		voters++
		if m.ID == p.Self || p.Mesh.Connected(m.ID) {
			connected++
		}
	}
	Gauge(v, "imroute_quorum", "How many voters must agree.", voters/2+1)
	Gauge(v, "imroute_voters_connected", "Voters that this node is connected to, itself included.", connected)

	margins, known := p.Member.Margins()
	zone := 0
	if margins.Zone {
		zone = 1
	}
	GaugeIf(v, known, "imroute_nodes_may_fail", "How many nodes may fail at once, whichever they are. Only voters report it.", margins.Nodes)
	GaugeIf(v, known && margins.HasZones, "imroute_zone_may_fail",
		"1 if any one zone may fail. Only voters report it, and only if nodes have `--zone`.", zone)
}
