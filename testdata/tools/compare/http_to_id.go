package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// httpToIDTable compares a reverse proxy that reaches its server as an id with one that uses TCP.
func httpToIDTable() table {
	return rateTable("http", func() []rateRow {
		program := shared(func(r *rig) (string, error) { return r.program("website") })
		row := func(name string, callers int, load func(r *rig, url string) (operation, error)) rateRow {
			through := func(nodes bool) side {
				return callersOf(func(r *rig) (operation, error) {
					url, err := r.website(program, nodes)
					if err != nil {
						return nil, err
					}
					return load(r, url)
				})(callers)
			}
			return rateRow{name, through(true), "a plain reverse proxy", through(false)}
		}
		return []rateRow{
			row("HTTP to an id, answers of 128 bytes, 64 callers", 64, smallRequests),
			row("HTTP to an id, MiB of one download", 1, oneDownload),
		}
	})
}

// website starts the processes of the program in the folder website, and returns the URL of its proxy.
func (r *rig) website(program func(*rig) (string, error), nodes bool) (url string, err error) {
	path, err := program(r)
	if err != nil {
		return "", err
	}
	proxy := freeAddr()
	flags, all := []string{"-proxy", proxy, "-server", freeAddr()}, make([]instance, 2)
	if nodes {
		flags, all = append(flags, "-meshes", strings.Join(freeMeshes(), ",")), make([]instance, serverCount)
	}
	for i := range all {
		if all[i], err = r.instance(path, append(flags, "-index", fmt.Sprint(i))...); err != nil {
			return "", err
		}
	}
	for _, in := range all {
		if err := in.awaitReady(); err != nil {
			return "", err
		}
	}
	return "http://" + proxy, nil
}

// openPage returns the body of a successful GET.
func openPage(ctx context.Context, web *http.Transport, url string) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := web.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		why, _ := io.ReadAll(resp.Body) // the status is enough
		return nil, fmt.Errorf("%s: %s", resp.Status, why)
	}
	return resp.Body, nil
}

func smallRequests(r *rig, url string) (operation, error) {
	web := &http.Transport{MaxIdleConnsPerHost: 1000, DisableCompression: true}
	r.atStop(web.CloseIdleConnections)
	return func(ctx context.Context, _ int) error {
		body, err := openPage(context.WithoutCancel(ctx), web, url+"/small") // the connections are for the next turn too
		if err != nil {
			return err
		}
		defer body.Close()
		_, err = io.Copy(io.Discard, body)
		return err
	}, nil
}

// oneDownload reads the next MiB of a response that lasts through all turns.
func oneDownload(r *rig, url string) (operation, error) {
	body, err := openPage(context.Background(), &http.Transport{DisableCompression: true}, url+"/endless")
	if err != nil {
		return nil, err
	}
	r.atStop(func() { _ = body.Close() })
	piece := make([]byte, 1<<20)
	return func(context.Context, int) error {
		_, err := io.ReadFull(body, piece)
		return err
	}, nil
}
