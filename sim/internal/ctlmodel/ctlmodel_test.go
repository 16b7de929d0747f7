package ctlmodel

import "testing"

func TestControllerMatchesModel(t *testing.T) {
	for seed := range uint64(40) {
		if err := Run(seed, 300); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
