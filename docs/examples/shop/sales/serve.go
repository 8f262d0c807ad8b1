package sales

import (
	"context"
	"encoding/json/v2"
	"errors"
	"net/http"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/durable"
)

// Declare makes an instance run wallets and orders.
func Declare(ctx context.Context, n node.Instance, c Carrier) error {
	return errors.Join(durable.Declare[Wallet](ctx, n, "wallet-*"), durable.Declare[Order](WithCarrier(ctx, c), n, "order-*"))
}

// Handler is the shop's API. It checks no logins, so it is meant for your own servers. Requests with the same header
// Idempotency-Key count once.
func Handler(n node.Instance) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /readyz", n.Readiness())
	mux.Handle("GET /wallets/{name}", calling(n, "wallet-", (*Wallet).Get))
	mux.Handle("POST /wallets/{name}/credit", calling(n, "wallet-", (*Wallet).Credit))
	mux.Handle("POST /wallets/{name}/transfer", calling(n, "wallet-", (*Wallet).Transfer))
	mux.Handle("POST /wallets/{name}/pay", calling(n, "wallet-", (*Wallet).Pay))
	mux.Handle("GET /orders/{name}", calling(n, "order-", (*Order).Get))
	mux.Handle("POST /orders/{name}", calling(n, "order-", (*Order).Place))
	return mux
}

// calling serves a method, whose argument is the body of a POST.
func calling[S, A, R any](n node.Instance, prefix string, method func(*S, *durable.Turn, A) (R, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var arg A
		if r.Method == http.MethodPost {
			if err := json.UnmarshalRead(http.MaxBytesReader(w, r.Body, 4096), &arg, json.RejectUnknownMembers(true)); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
		}
		once := client.KeepOnce(r.Header.Get("Idempotency-Key"))
		reply, err := durable.Call(r.Context(), n, prefix+r.PathValue("name"), method, arg, once)
		if err != nil {
			http.Error(w, err.Error(), node.HTTPStatus(err)) // 409: declined; 503: not begun; 502: retry with the same key
			return
		}
		json.MarshalWrite(w, reply)
	}
}
