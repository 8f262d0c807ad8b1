package main

import (
	"strings"
	"testing"
)

func TestHelmTakesTheChart(t *testing.T) {
	needs(t, "helm")
	dist := t.TempDir()
	chart, err := writeChart("../../..", "v1.2.3-4-g0123abc+dirty", dist)
	if err != nil || chart != "imroute-chart-1.2.3-4.g0123abc.dirty.tgz" {
		t.Fatalf("%s, %v", chart, err)
	}
	home := []string{"HOME=" + t.TempDir()}
	must(t, dist, home, "helm", "lint", "--strict", chart)
	if out := must(t, dist, home, "helm", "template", "chat", chart); !strings.Contains(out, `image: "imroute:v1.2.3-4-g0123abc-dirty"`) {
		t.Errorf("the image has not the release's version:\n%s", out)
	}
}
