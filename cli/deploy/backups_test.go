package deploy

import (
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"go.yaml.in/yaml/v3"

	"imroute/cli/internal/backups"
)

func TestBackupFlags(t *testing.T) {
	//lint:ignore SA1019 every version of the age tool reads X25519 keys
	key, _ := age.GenerateX25519Identity()
	public := key.Recipient().String()
	const folder, s3 = " --backup-to /mnt/b/", " --backup-to s3://acme/chat --backup-s3-endpoint http://127.0.0.1:9000"
	for args, want := range map[string]string{
		"systemd --hosts a,b,c" + folder:    "\nReadWritePaths=-/mnt/b\n",
		"systemd --config /etc/i.yaml" + s3: "/etc/i.yaml \\\n    --backup-to s3://acme/chat \\\n    --backup-every 6h \\\n",
		"kubernetes" + folder:               "{name: backup, mountPath: /mnt/b}",
		"kubernetes" + s3:                   "secretRef: {name: imroute-backup",
		"compose" + folder:                  `"/mnt/b:/mnt/b"]`,
		"compose" + s3:                      "- --backup-s3-endpoint=http://127.0.0.1:9000\n",
	} {
		t.Run(args, func(t *testing.T) {
			out := deployed(t, strings.Fields(args+" --backup-every 6h --backup-encrypt-to "+public)...)
			if !strings.Contains(out, want) || !strings.Contains(out, public) {
				t.Errorf("want %q and the key:\n%s", want, out)
			}
			if strings.HasPrefix(args, "systemd") {
				verifyUnit(t, out)
				return
			}
			for document := range strings.SplitSeq(out, "\n---\n") {
				if err := yaml.Unmarshal([]byte(document), new(any)); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

func TestBackupPlacesThatWouldNotWork(t *testing.T) {
	for _, place := range []string{"backups", "/", "/tmp/b", "/home/me/b", "/mnt/$HOME", "/mnt/a\nUser=root", "gs://bucket"} {
		if _, err := planBackups(&backups.Flags{To: place, Every: time.Hour, Keep: 1}, "systemd"); err == nil {
			t.Errorf("%q is accepted", place)
		}
	}
}

func TestExistingSecretMakesPrintsEqual(t *testing.T) {
	args := []string{"kubernetes", "--existing-secret", "mine"}
	out := deployed(t, args...)
	if out != deployed(t, args...) || strings.Contains(out, "kind: Secret") || !strings.Contains(out, `secretName: "mine"`) {
		t.Error(out)
	}
}
