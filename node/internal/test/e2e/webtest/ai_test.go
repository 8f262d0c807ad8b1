package webtest_test

import (
	"os"
	"path/filepath"
	"testing"
)

// aiSDK is a major version of the AI SDK.
type aiSDK struct {
	name   string
	folder string // with its package.json
}

var (
	ai6    = aiSDK{"ai6", reactScripts}
	ai7    = aiSDK{"ai7", "../../../../../testdata/ai7"}
	aiSDKs = []aiSDK{ai6, ai7}
)

// packages returns the SDK's node_modules, or skips the test.
func (sdk aiSDK) packages(t *testing.T) string {
	t.Helper()
	packages, err := filepath.Abs(sdk.folder + "/node_modules")
	must(t, err)
	if failure(os.Stat(packages+"/ai")) != nil {
		t.Skip(`the AI SDK is not installed: run "make tools-react"`)
	}
	return packages
}

// runAIScript runs a script with each version, in a copy of the sources from which its packages are found.
func runAIScript(t *testing.T, name string) {
	needsNode(t)
	for _, sdk := range aiSDKs {
		t.Run(sdk.name, func(t *testing.T) {
			root := t.TempDir()
			must(t, os.Symlink(sdk.packages(t), root+"/node_modules"), os.CopyFS(root+"/node/web/ai", os.DirFS(sdkFolder+"ai")))
			must(t, os.WriteFile(root+"/package.json", []byte(`{"type":"module"}`), 0o600))
			must(t, os.MkdirAll(root+"/testdata/react", 0o755))
			script := "testdata/react/" + name
			for _, file := range []string{"node/web/imroute.js", "testdata/react/driver.cjs", "testdata/react/bot.cjs", script} {
				code, err := os.ReadFile("../../../../../" + file)
				must(t, err, os.WriteFile(filepath.Join(root, file), code, 0o600))
			}
			runWithNode(t, filepath.Join(root, script))
		})
	}
}

// TestAITransport uses the transport without its hook, in the AI SDK's own Chat.
func TestAITransport(t *testing.T) { runAIScript(t, "ai.cjs") }

// TestAIHook renders useImrouteChat under StrictMode.
func TestAIHook(t *testing.T) { runAIScript(t, "ai_hook.cjs") }
