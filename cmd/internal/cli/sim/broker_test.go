package sim

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
)

// untilStdinCloses runs a command, passes its addresses to use, and then closes its standard input.
func untilStdinCloses(t *testing.T, line string, use func(addresses)) (status int, stderr string) {
	stdin, closeStdin := io.Pipe()
	lines, stdout := io.Pipe()
	var errs bytes.Buffer
	a := clikit.New(stdin, stdout, &errs, func(string) string { return "" })
	root := &cobra.Command{Use: "moldau"}
	root.AddCommand(Command(a), TestBrokerCommand(a))
	a.Setup(root)
	go func() {
		defer stdout.Close()
		status = a.Execute(root, strings.Fields(line+" --exit-with-stdin"))
	}()
	out := bufio.NewReader(lines)
	if first, err := out.ReadBytes('\n'); err == nil {
		var at addresses
		if err := json.Unmarshal(first, &at); err != nil {
			t.Errorf("%v: %s", err, first)
		}
		use(at)
	}
	closeStdin.Close()
	if rest, _ := io.ReadAll(out); len(rest) > 0 {
		t.Errorf("%s printed more: %s", line, rest)
	}
	return status, errs.String()
}

func TestCommandsPrintTheirAddresses(t *testing.T) {
	for _, line := range []string{"test-broker --nodes 3 --registry", "sim serve --format json --registry"} {
		status, stderr := untilStdinCloses(t, line, func(at addresses) {
			response, err := http.Get(at.Registry + "/subjects")
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if strings.Count(at.Kafka, "127.0.0.1:") != 3 || response.StatusCode != http.StatusOK {
				t.Errorf("%s: %+v, %s", line, at, response.Status)
			}
		})
		if status != clikit.ExitOK || stderr != "" {
			t.Errorf("%s: exit %d: %s", line, status, stderr)
		}
	}
}

func TestFailuresHaveACause(t *testing.T) {
	for line, want := range map[string]string{
		"test-broker --registry --topic _schemas:3":                       "registry failed: cannot use",
		"sim serve --registry --topic _schemas:3":                         "registry failed: cannot use",
		"test-broker --nodes 10":                                          "must be between 1 and 9",
		"test-broker --set no.such=1":                                     "unknown broker property no.such",
		"sim serve --incident-client a":                                   "requires --incident",
		"sim serve --format json --incident lost-ack --incident-client a": `never reached client "a"`,
	} {
		status, stderr := untilStdinCloses(t, line, func(addresses) {})
		if status == clikit.ExitOK || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d: %s", line, status, stderr)
		}
	}
}

func TestStopEndsAHangingStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		_, err := unlessStopped(ctx, func() (*int, error) {
			stop()
			<-t.Context().Done()
			return nil, nil
		})
		if err == nil {
			t.Error("the start succeeded")
		}
	})
}
