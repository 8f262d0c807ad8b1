package webhook_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"imroute/node/webhook"
)

// A back end checks the signature before it reads the events.
func ExampleVerify() {
	const secret = "as in --webhook-secret-file"
	receive := func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if err == nil {
			err = webhook.Verify(secret, r.Header.Get(webhook.SignatureHeader), body, time.Now(), 5*time.Minute)
		}
		var batch struct{ Events []webhook.Event }
		if err == nil {
			err = json.Unmarshal(body, &batch)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnauthorized)
			return
		}
		for _, e := range batch.Events {
			fmt.Println(e.Client, e.Event)
		}
	}

	// This is what a node sends.
	const body = `{"events":[{"id":"connected-2","event":"connected","client":"bob"}]}`
	request := httptest.NewRequest(http.MethodPost, "/events", strings.NewReader(body))
	request.Header.Set(webhook.SignatureHeader, webhook.Sign(secret, time.Now(), []byte(body)))
	receive(httptest.NewRecorder(), request)
	// Output: bob connected
}
