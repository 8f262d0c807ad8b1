package backups

import (
	"strings"
	"time"

	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
)

// Usages of flags that several commands have.
const (
	EndpointUsage = "URL of an S3 server other than Amazon's (default: AWS_ENDPOINT_URL)"
	EncryptUsage  = "encrypt to these public `keys` of age (age1…), or to those in these files"

	AddressingUsage = "where requests to S3 name the bucket: path, host, or auto for what the endpoint's provider prefers (default auto)"
	EncryptionUsage = "ask S3 to encrypt what it stores: AES256, aws:kms or aws:kms:KEY (default: the bucket's setting)"
)

const (
	defaultEvery = 24 * time.Hour
	defaultKeep  = 7
)

// Flags set up automatic backups, for "node start" and "deploy".
type Flags struct {
	To        string
	Every     time.Duration
	Keep      int
	EncryptTo []string
	Endpoint  string

	KeepAll    bool
	Addressing string
	Encryption string

	RestoreFrom     string
	RestoreIdentity string

	set *pflag.FlagSet // of Define
}

// Define adds the flags to a set.
func (b *Flags) Define(f *pflag.FlagSet) {
	b.set = f
	flagkind.Folder(f, &b.To, "backup-to", "",
		"make automatic backups of the cluster in this `place`, a folder or s3://BUCKET/PREFIX")
	b.Every = defaultEvery
	// Each backup deletes the oldest one. Nobody waits more than a year for the next.
	f.Var(kit.Lifetime{To: &b.Every, MostMonths: 12}, "backup-every", "time between two backups, at least 1min")
	f.IntVar(&b.Keep, "backup-keep", defaultKeep, "how many backups of this cluster to keep")
	flagkind.Names(f, &b.EncryptTo, "backup-encrypt-to", EncryptUsage)
	flagkind.Text(f, &b.Endpoint, "backup-s3-endpoint", "", EndpointUsage)
	f.BoolVar(&b.KeepAll, "backup-keep-all", false, "delete no backups, as for a place that forbids it or has its own rules")
	flagkind.Text(f, &b.Addressing, "backup-s3-addressing", "", AddressingUsage)
	flagkind.Text(f, &b.Encryption, "backup-s3-encryption", "", EncryptionUsage)
	flagkind.Folder(f, &b.RestoreFrom, "restore-from", "",
		"when this node bootstraps the cluster, restore the newest complete backup in this `place`, or this backup, before any client is admitted. "+
			"If the place has backups of several clusters, give PLACE/imroute-CLUSTER. Remove it afterwards")
	flagkind.File(f, &b.RestoreIdentity, "restore-identity", "file with the private key for --restore-from; read only for that restore")
	flagkind.Protective(f, "backup-to", "backup-encrypt-to", "backup-s3-encryption")
}

// Check finds what is wrong on any machine. It trims the place.
func (b *Flags) Check() error {
	b.To, b.RestoreFrom = strings.TrimSpace(b.To), strings.TrimSpace(b.RestoreFrom)
	usesS3 := IsS3(b.To) || IsS3(b.RestoreFrom)
	switch {
	case b.Every < time.Minute:
		return kit.Usage("", "--backup-every is %v: want at least 1min", b.Every)
	case b.Keep < 1:
		return kit.Usage("--backup-keep-all deletes none", "--backup-keep is %d: want at least 1", b.Keep)
	case b.KeepAll && b.Keep != defaultKeep:
		return kit.Usage("", "use --backup-keep or --backup-keep-all, not both")
	case b.To == "" && (b.Every != defaultEvery || b.Keep != defaultKeep || len(b.EncryptTo) > 0 || b.KeepAll):
		return kit.Usage("name a folder or s3://BUCKET/PREFIX", "--backup-to is missing: where should the backups go?")
	case b.Endpoint != "" && !usesS3:
		return kit.Usage("", "--backup-s3-endpoint needs --backup-to s3://BUCKET/PREFIX")
	case b.Addressing+b.Encryption != "" && !usesS3:
		return kit.Usage("", "--backup-s3-addressing and --backup-s3-encryption need --backup-to s3://BUCKET/PREFIX")
	}
	return nil
}

// RestoreHints names flags that ask for a restore in vain. mentioned tells whether a file or the environment has a flag.
func (b *Flags) RestoreHints(mentioned func(flag string) bool) []string {
	switch {
	case b.RestoreFrom != "":
	case mentioned("restore-from") || b.set != nil && b.set.Changed("restore-from"):
		return []string{"--restore-from is empty, so the node restores nothing: set its variable, or remove the setting"}
	case b.RestoreIdentity != "":
		return []string{"--restore-identity restores nothing without --restore-from: add that, or take the key off the node"}
	}
	return nil
}

func (b *Flags) options(env func(string) string, data string) Options {
	return Options{Endpoint: b.Endpoint, Addressing: b.Addressing, Encryption: b.Encryption, Env: env, Data: data}
}

// Source returns what --restore-from names. It checks only the form of the name.
func (b *Flags) Source(env func(string) string) (Source, error) {
	s := Source{From: b.RestoreFrom, Identity: b.RestoreIdentity, Options: b.options(env, "")}
	place, err := Open(s.From, s.Options)
	if err != nil {
		return s, kit.Usage("", "--restore-from: %w", err)
	}
	place.Close()
	return s, nil
}

// Archive returns where the backups go. See Options for env and data.
func (b *Flags) Archive(env func(string) string, data string) (*Archive, error) {
	recipients, err := Recipients(b.EncryptTo)
	if err != nil {
		return nil, kit.Usage(`"imctl backup keygen FILE" makes a key`, "--backup-encrypt-to: %w", err)
	}
	place, err := Open(b.To, b.options(env, data))
	if err != nil {
		return nil, kit.Usage("", "--backup-to: %w", err)
	}
	return &Archive{Place: place, Recipients: recipients}, nil
}
