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
	return append(flags, "backup-to", "backup-every", "backup-keep", "backup-keep-all", "backup-encrypt-to",
		"backup-s3-endpoint", "backup-s3-addressing", "backup-s3-encryption")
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

	Restores bool // the nodes have --restore-from
}

// nodeFlag is a switch if it has no value.
type nodeFlag struct{ Name, Value string }

func planBackups(b *backups.Flags, use string) (v backupValues, err error) {
	if err := b.Check(); err != nil {
		return v, err
	}
	if v.Flags, err = backupFlags(b); err != nil {
		return v, err
	}
	for _, f := range v.Flags {
		if f.Value != "" && !plainValue.MatchString(f.Value) {
			return v, kit.Usage("", "--%s %q: want only letters, digits and - _ . / : = +", f.Name, f.Value)
		}
	}
	v.S3, v.Restores = backups.IsS3(b.To) || backups.IsS3(b.RestoreFrom), b.RestoreFrom != ""
	if b.To != "" && !backups.IsS3(b.To) {
		if v.Folder, err = backupFolder(path.Clean(b.To), use); err != nil {
			return v, err
		}
	}
	if v.Restores && !backups.IsS3(b.RestoreFrom) && (v.Folder == "" || !strings.HasPrefix(b.RestoreFrom+"/", v.Folder+"/")) {
		return v, kit.Usage("", "--restore-from: want s3://BUCKET/PREFIX, or a path in the folder of --backup-to")
	}
	return v, nil
}

// backupFlags returns the flags for the nodes.
func backupFlags(b *backups.Flags) (flags []nodeFlag, _ error) {
	noEnv := func(string) string { return "" } // the nodes have another environment
	if b.To != "" {
		archive, err := b.Archive(noEnv, "")
		if err != nil {
			return nil, err
		}
		keep := nodeFlag{"backup-keep", strconv.Itoa(b.Keep)}
		if b.KeepAll {
			keep = nodeFlag{Name: "backup-keep-all"}
		}
		flags = []nodeFlag{{"backup-to", b.To}, {"backup-every", durationWord(b.Every)}, keep}
		for _, key := range archive.Recipients { // the nodes lack this machine's files
			flags = append(flags, nodeFlag{"backup-encrypt-to", fmt.Sprint(key)})
		}
	}
	for _, f := range []nodeFlag{{"backup-s3-endpoint", b.Endpoint}, {"backup-s3-addressing", b.Addressing}, {"backup-s3-encryption", b.Encryption}} {
		if f.Value != "" {
			flags = append(flags, f)
		}
	}
	if b.RestoreFrom == "" {
		return flags, nil
	}
	_, err := b.Source(noEnv)
	return append(flags, nodeFlag{"restore-from", b.RestoreFrom}, nodeFlag{"restore-identity", "/etc/imroute-restore/identity"}), err
}

// durationWord writes 24h for 24h0m0s, and 5min for 5m0s.
func durationWord(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "min").Replace(d.String())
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
