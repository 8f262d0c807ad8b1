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

	set *pflag.FlagSet // of Define
}

// Define adds the flags to a set.
func (b *Flags) Define(f *pflag.FlagSet) {
	b.set = f
	flagkind.Folder(f, &b.To, "backup-to", "",
		"back the cluster up automatically to this `place`, a folder or s3://BUCKET/PREFIX")
	f.DurationVar(&b.Every, "backup-every", defaultEvery, "time between two backups, at least 1m")
	f.IntVar(&b.Keep, "backup-keep", defaultKeep, "how many backups of this cluster to keep")
	flagkind.Names(f, &b.EncryptTo, "backup-encrypt-to", EncryptUsage)
	flagkind.Text(f, &b.Endpoint, "backup-s3-endpoint", "", EndpointUsage)
}

// Check finds what is wrong on any machine. It trims the place.
func (b *Flags) Check() error {
	b.To = strings.TrimSpace(b.To)
	switch {
	case b.Every < time.Minute:
		return kit.Usage("", "--backup-every is %v: want at least 1m", b.Every)
	case b.Keep < 1:
		return kit.Usage("", "--backup-keep is %d: want at least 1", b.Keep)
	case b.To == "" && (b.Every != defaultEvery || b.Keep != defaultKeep || len(b.EncryptTo) > 0):
		return kit.Usage("name a folder or s3://BUCKET/PREFIX", "--backup-to is missing: where should the backups go?")
	case b.To != "" && b.set != nil && b.set.Changed("backup-encrypt-to") && len(b.EncryptTo) == 0:
		return kit.Usage("leave it out for backups that are not encrypted", "--backup-encrypt-to is empty")
	case b.Endpoint != "" && !IsS3(b.To):
		return kit.Usage("", "--backup-s3-endpoint needs --backup-to s3://BUCKET/PREFIX")
	}
	return nil
}

// Archive returns where the backups go. See Options for env and data.
func (b *Flags) Archive(env func(string) string, data string) (*Archive, error) {
	recipients, err := Recipients(b.EncryptTo)
	if err != nil {
		return nil, kit.Usage(`"imctl backup keygen FILE" makes a key`, "--backup-encrypt-to: %w", err)
	}
	place, err := Open(b.To, Options{Endpoint: b.Endpoint, Env: env, Data: data})
	if err != nil {
		return nil, kit.Usage("", "--backup-to: %w", err)
	}
	return &Archive{Place: place, Recipients: recipients}, nil
}
