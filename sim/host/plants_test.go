package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/sim/engine"
	"github.com/moldau/moldau/sim/plant"
)

func TestListPlants(t *testing.T) {
	var out bytes.Buffer
	status := host(t.Context(), []string{"plants", "-names"}, &out, &out)
	names := strings.Fields(out.String())
	if status != exitOK || len(names) != len(plant.All()) || names[0] != plant.All()[0].Name {
		t.Errorf("status %d\n%s", status, out.String())
	}
}

// A bug that affects both the broker's encoding and its decoding of batches is detected, because
// the clients have an independent implementation of the format.
func TestMistakeMadeBothWays(t *testing.T) {
	peer.Heavy(t) // builds two guests
	if _, note, err := engine.Choose(""); err != nil {
		t.Fatal(err)
	} else if note != "" {
		peer.Skip(t, "native engine", "the other one takes minutes; "+note)
	}
	t.Chdir("../..") // guests are built from the module's root
	var out, errs bytes.Buffer
	status := host(t.Context(), strings.Fields("plants -only format-of-its-own -seeds 1-10 -jobs 1 -out "+t.TempDir()), &out, &errs)
	if status != exitOK || !strings.Contains(out.String(), "log-order corrupt") {
		t.Errorf("status %d\n%s%s", status, out.String(), errs.String())
	}
}
