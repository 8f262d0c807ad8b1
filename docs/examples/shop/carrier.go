package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"strings"
	"time"

	_ "golang.org/x/crypto/x509roots/fallback" // for HTTPS, because the image has no certificate authorities

	"imroute/docs/examples/shop/sales"
)

// book is the client of a carrier that takes a form, and answers with the tracking number.
func book(ctx context.Context, key string, p sales.Parcel) (string, error) {
	if *carrier == "" {
		log.Printf("shipping %s for %s", p.Item, p.Order)
		return key, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	form := url.Values{"order": {p.Order}, "item": {p.Item}}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, *carrier, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Idempotency-Key", key)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		tracking, err := io.ReadAll(io.LimitReader(response.Body, 100))
		return string(tracking), err
	case http.StatusUnprocessableEntity:
		return "", sales.ErrUndeliverable
	}
	return "", fmt.Errorf("the carrier has answered %s", response.Status)
}
