package deploy

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"imroute/cli/internal/backups"
	"imroute/cli/kit"
)

// withBackups adds the names of the flags for backups.
func withBackups(flags ...string) []string {
	return append(flags, "backup-to", "backup-every", "backup-keep", "backup-encrypt-to", "backup-s3-endpoint")
}

// plainValue means nothing to a shell, to systemd, or in YAML.
var plainValue = regexp.MustCompile(`^[-\w./:=+]*[-\w./]$`)

// hiddenFolders are out of reach in the unit's sandbox, or vanish with it.
var hiddenFolders = []string{"/home", "/root", "/run/user", "/tmp", "/var/tmp", "/dev"}

// ownFolders are writable for a node in any case, by output.
var ownFolders = map[string]string{"systemd": "/var/lib/imroute", "kubernetes": "/home/nonroot", "compose": "/home/nonroot"}

// backupValues are what templates need for automatic backups.
type backupValues struct {
	Flags  []nodeFlag // none: the nodes make no backups
	S3     bool
	Folder string // that has to be made writable for the nodes; may be empty
}

type nodeFlag struct{ Name, Value string }

func planBackups(b *backups.Flags, use string) (v backupValues, err error) {
	if err := b.Check(); err != nil || b.To == "" {
		return v, err
	}
	archive, err := b.Archive(func(string) string { return "" }, "") // the nodes have another environment
	if err != nil {
		return v, err
	}
	v.Flags = []nodeFlag{{"backup-to", b.To}, {"backup-every", durationWord(b.Every)}, {"backup-keep", strconv.Itoa(b.Keep)}}
	for _, key := range archive.Recipients { // the nodes lack this machine's files
		v.Flags = append(v.Flags, nodeFlag{"backup-encrypt-to", fmt.Sprint(key)})
	}
	if b.Endpoint != "" {
		v.Flags = append(v.Flags, nodeFlag{"backup-s3-endpoint", b.Endpoint})
	}
	for _, f := range v.Flags {
		if !plainValue.MatchString(f.Value) {
			return v, kit.Usage("", "--%s %q: want only letters, digits and - _ . / : = +", f.Name, f.Value)
		}
	}
	if v.S3 = backups.IsS3(b.To); !v.S3 {
		v.Folder, err = backupFolder(path.Clean(b.To), use)
	}
	return v, err
}

// durationWord writes 24h for 24h0m0s.
func durationWord(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

func backupFolder(folder, use string) (string, error) {
	const example = "for example --backup-to /mnt/backups"
	below := func(parent string) bool { return strings.HasPrefix(folder+"/", parent+"/") }
	switch {
	case !path.IsAbs(folder) || folder == "/" || !plainWord.MatchString(folder):
		return "", kit.Usage(example,
			"--backup-to %q: want an absolute path of letters, digits, dots, hyphens and underscores", folder)
	case use == "systemd" && slices.ContainsFunc(hiddenFolders, below):
		return "", kit.Usage(example, "--backup-to %q: the unit's sandbox hides %s", folder, strings.Join(hiddenFolders, ", "))
	case below(ownFolders[use]):
		return "", nil
	}
	return folder, nil
}
