package logmodel

import (
	"flag"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/clock/sysclock"
)

var seeds = flag.Int("seeds", 1, "number of seeds")

func TestRun(t *testing.T) {
	for seed := range *seeds {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if err := Run(Config{Seed: uint64(seed), Episodes: 8, Clock: sysclock.New()}); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
