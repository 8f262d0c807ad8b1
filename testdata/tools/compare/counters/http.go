//go:build !v0.10

package main

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"fmt"
	"net/http"
)

var backEnd = &http.Client{Timeout: callTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: 256}}

// httpCall is the body of a request or a message.
type httpCall struct {
	To      string `json:"to"`
	Payload string `json:"payload"`
	Key     string `json:"key,omitzero"`
	Keep    bool   `json:"keep,omitzero"`
}

// httpAnswer is an error if it does not have the expected result.
type httpAnswer struct {
	Result string `json:"result"`
	Text   string `json:"text"`
}

func (a *httpAnswer) Error() string {
	return fmt.Sprintf("the HTTP API has answered %q: %s", a.Result, a.Text)
}

func callByHTTP(ctx context.Context, c *command, id, method string, argument any) error {
	return post(ctx, c.Admin+"/v1/requests", httpCall{To: id, Key: c.key()}, map[string]any{method: argument}, "ok")
}

func sendByHTTP(ctx context.Context, c *command, id, method string, argument any) error {
	return post(ctx, c.Admin+"/v1/messages", httpCall{To: id, Key: c.key(), Keep: true}, map[string]any{method: argument}, "stored")
}

func post(ctx context.Context, target string, call httpCall, payload map[string]any, expected string) error {
	text, err := json.Marshal(payload)
	if err != nil {
		return err
	}
	call.Payload = string(text)
	body, err := json.Marshal(call)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+target, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := backEnd.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var answer httpAnswer
	if err := json.UnmarshalRead(resp.Body, &answer); err != nil {
		return fmt.Errorf("%s: %w", resp.Status, err)
	}
	if answer.Result != expected {
		return &answer
	}
	return nil
}
