package auth

import (
	"crypto/rand"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"imroute/testdata/kit/tier"
)

// TestManualSignsTokens runs the program of docs/build/login.md, with the key file that it prints.
func TestManualSignsTokens(t *testing.T) {
	tier.Long(t, "needs Python")
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("needs python3")
	}
	page, err := os.ReadFile("../../docs/build/login.md")
	if err != nil {
		t.Fatal(err)
	}
	block := func(language string) string {
		_, rest, _ := strings.Cut(string(page), "```"+language+"\n")
		code, _, _ := strings.Cut(rest, "```")
		return code
	}
	secret := base64.StdEncoding.EncodeToString([]byte(rand.Text() + rand.Text()))
	v := NewFollower(Issued{}, func() bool { return false })
	if err := v.loadKeys([]byte(strings.Replace(block("json"), "THE TEXT OF secret.txt", secret, 1))); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "secret.txt"), []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "python3", "-c", block("python"))
	cmd.Dir = dir
	token, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, token)
	}
	wantLogin(t, v, strings.TrimSpace(string(token)), "ann/phone", "ann/phone")
}
