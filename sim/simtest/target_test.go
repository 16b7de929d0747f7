package simtest_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/sim/simtest"
)

func TestAimedIncidentSparesOtherClients(t *testing.T) {
	for _, target := range []string{"app-1", "app-*"} {
		bubbles(t, 2, func(t *testing.T, c *simtest.Cluster) {
			must(t, c.InjectAt(simtest.LostAck, target))
			other := connect(t, c, 1, "app")
			for range 4 {
				_, err := other.produce()
				must(t, err)
			}
			if _, err := connect(t, c, 1, "app-1").produceUntilError(); err != io.EOF {
				t.Errorf("the write failed with %v", err)
			}
			finish(t, c)
		})
	}
}

func TestVerdictFailsIfTheTargetNeverAppears(t *testing.T) {
	bubbles(t, 1, func(t *testing.T, c *simtest.Cluster) {
		must(t, c.InjectAt(simtest.LostAck, "typo"))
		_, err := connect(t, c, 1, "app").produce()
		must(t, err)
		c.Expect("", "1")
		c.Report("", "1")
		err = c.Verdict(0).Err()
		wantError(t, err, `lost-ack never reached client "typo"`)
		wantError(t, err, `has seen the clients ["app"]`)
	})
}

// The client's write triggers a rolling restart, but is not affected by it.
func TestVerdictFailsIfTheTargetMissesTheFault(t *testing.T) {
	for _, active := range []bool{false, true} {
		bubbles(t, 1, func(t *testing.T, c *simtest.Cluster) {
			must(t, c.InjectAt(simtest.RollingRestart, "app"))
			_, _ = connect(t, c, 1, "app").produce()
			time.Sleep(time.Second)             // seed 0 stops broker 2 first
			connect(t, c, 1, "app").partition() // an idle client does this too
			if active {
				_, _ = connect(t, c, 1, "app").fetch()
				finish(t, c)
				return
			}
			wantError(t, c.Verdict(0).Err(), `never reached client "app": the client was idle or closed`)
		})
	}
}

func TestIncidentAfterAVerdictIsChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := simtest.Start(simtest.Config{})
		must(t, err)
		must(t, c.Inject(simtest.None))
		finish(t, c)
		must(t, c.InjectAt(simtest.LostAck, "app"))
		must(t, c.Close())
		wantError(t, c.Unchecked(), `never reached client "app"`)
	})
}

// The registry's writes must not use up an incident that is meant for the application.
func TestRegistryTriggersNoIncident(t *testing.T) {
	for _, listen := range []string{"", "127.0.0.1:0"} {
		c := simtest.New(t, simtest.Config{
			Registry: true, Listen: listen, Topics: map[string]int{"t": 1},
			Properties: map[string]string{"group.initial.rebalance.delay.ms": "0"},
		})
		must(t, c.Inject(simtest.LostAck))
		transport := &http.Transport{DisableKeepAlives: true}
		if listen == "" {
			transport.DialContext = c.DialContext
		}
		response, err := (&http.Client{Transport: transport}).Post(
			c.RegistryURL()+"/subjects/s/versions", "application/json", strings.NewReader(`{"schema": "\"int\""}`))
		must(t, err)
		body, _ := io.ReadAll(response.Body)
		if response.Body.Close(); !strings.Contains(string(body), `"id":1`) {
			t.Errorf("%s: %s", response.Status, body)
		}
		if _, err := connect(t, c, 1, "app").produce(); err != io.EOF {
			t.Errorf("the application's write returned %v", err)
		}
	}
}
