package sim

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/sim/simtest"
)

func TestAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handler := newHandler(simtest.New(t, simtest.Config{Seed: 7}), nil)
		for _, step := range []struct {
			request, body string
			status        int
			want          string
		}{
			{"GET /verdict?timeout=0s", "", 409, "no effect was expected"},
			{"POST /inject", `{"incident": "none"}`, 204, ""},
			{"POST /expect", `[{"key": "a", "id": "1"}, {"key": "a", "id": "2"}]`, 204, ""},
			{"POST /report", "\ufeff" + `{"key": "a", "id": "1"}` + "\r\n", 204, ""},
			{"GET /verdict", "", 409, `"anomalies":{"lost":[{"key":"a","id":"2"}]}`},
			{"POST /report", `[{"key": "a", "id": "2"}, {"key": "a"}]`, 400, "field id is required"},
			{"POST /report", `{"key": "a", "id": "2"}`, 204, ""},
			{"GET /verdict", "", 200, `{"ok":true,"seed":7,"expected":2,"reported":2,"anomalies":{},"inconclusive":[],"log":[]}`},
			{"POST /report", `{"key": "a", "id": "2"}`, 204, ""},
			{"GET /verdict", "", 409, "1 duplicated (a/2)"},
			{"GET /verdict?allow=reordered,duplicated", "", 200, `"ok":true`},
			{"POST /pause-point", `{"client_id": "a"}`, 204, ""},
			{"POST /inject", `{"incident": "lost-ack"}`, 204, ""},
			{"GET /verdict?allow=duplicated", "", 409, "incident lost-ack never started"},

			{"POST /inject", `{"incident": "lost-ack", "client_id": "a"}`, 204, ""},
			{"GET /verdict", "", 409, `never reached client \"a\"`},

			{"POST /inject", `{"incident": "lost-ack", "client_id": ""}`, 400, "client_id must not be empty"},
			{"POST /report", `{"id": 2}`, 400, "field id must be a string"},
			{"POST /report", `{"id": "2", "value": "x"}`, 400, "unknown field"},
			{"POST /report", `[] []`, 400, "text follows"},
			{"POST /report", "", 400, "the body is empty"},
			{"POST /report", strings.Repeat(" ", bodyBytesMax+1), 400, "may have up to"},
			{"POST /pause-point", `{}`, 400, "field client_id is required"},
			{"POST /inject", `{"incident": "typo"}`, 400, "must be one of lost-ack"},
			{"GET /verdict?timeout=5", "", 400, "must be a duration"},
			{"GET /verdict?wait=5s", "", 400, "unknown parameter"},
			{"GET /verdict?allow=all", "", 400, "unknown anomaly"},
			{"GET /report", "", 405, ""},
		} {
			method, target, _ := strings.Cut(step.request, " ")
			response := httptest.NewRecorder()
			handler.ServeHTTP(response, httptest.NewRequest(method, target, strings.NewReader(step.body)))
			if response.Code != step.status || !strings.Contains(response.Body.String(), step.want) {
				t.Errorf("%s %.40s: got %d %s, want %d %s", step.request, step.body, response.Code, response.Body, step.status, step.want)
			}
		}

		request, response := httptest.NewRequest("POST", "/report", strings.NewReader(`{"id": "x"}`)), httptest.NewRecorder()
		request.Header.Set("Sec-Fetch-Site", "cross-site")
		if handler.ServeHTTP(response, request); response.Code != http.StatusForbidden {
			t.Errorf("a request from another site got status %d", response.Code)
		}
	})
}

// serve runs "sim serve" and returns its exit status and output.
func serve(args ...string) (status int, stdout, stderr string) {
	var out, errs bytes.Buffer
	a := clikit.New(strings.NewReader(""), &out, &errs, func(string) string { return "" })
	root := &cobra.Command{Use: "moldau"}
	root.AddCommand(Command(a))
	a.Setup(root)
	status = a.Execute(root, append([]string{"sim", "serve"}, args...))
	return status, out.String(), errs.String()
}

func TestUsageErrors(t *testing.T) {
	for line, want := range map[string]string{
		"--incident typo": "must be one of lost-ack, leader-killed,",
		"--seed x":        "must be an integer",
		"--seed -1":       "must be at least 0",
		"--topic t:0":     "must be name or name:partitions",
		"--set x":         "must be name=value",
		"--allow all":     "unknown anomaly",
		"--settle 0s":     "must be positive",
		"--listen 9092":   "must be host:port",
		"--http :x":       "must be host:port",
		"app":             "put -- before the command",
	} {
		if status, _, stderr := serve(strings.Fields(line)...); status != clikit.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit %d: %s", line, status, stderr)
		}
	}
}

func TestCommandWithoutEffectsFails(t *testing.T) {
	status, stdout, stderr := serve("--incident", "lost-ack", "--settle", "1ms", "--format", "json", "--", "sh", "-c", `echo "at $MOLDAU_BROKERS and $MOLDAU_SIM"`)
	var r result
	if err := json.Unmarshal([]byte(stdout), &r); err != nil || r.OK || len(r.Inconclusive) != 3 || status != clikit.ExitFail {
		t.Errorf("exit %d, %v: %s", status, err, stdout)
	}
	if !strings.Contains(stderr, "at 127.0.0.1:") || !strings.Contains(stderr, "and http://127.0.0.1:") {
		t.Errorf("the command did not get loopback addresses: %s", stderr)
	}
}

func TestFailingCommandFails(t *testing.T) {
	if status, _, stderr := serve("--", "sh", "-c", "exit 3"); status != clikit.ExitFail || !strings.Contains(stderr, "command sh failed: exit status 3") {
		t.Errorf("exit %d: %s", status, stderr)
	}
}

// The verdict often explains why the command failed.
func TestFailingCommandGetsAVerdict(t *testing.T) {
	status, stdout, stderr := serve("--incident", "lost-ack", "--format", "json", "--", "sh", "-c", "exit 3")
	var r result
	if err := json.Unmarshal([]byte(stdout), &r); err != nil || len(r.Log) != 1 || status != clikit.ExitFail {
		t.Errorf("exit %d, %v: %s", status, err, stdout)
	}
	if !strings.Contains(stderr, "exit status 3") || !strings.Contains(stderr, "lost-ack never started") {
		t.Errorf("the error does not have both causes: %s", stderr)
	}
	if status, stdout, _ := serve("--", t.TempDir()); status != clikit.ExitFail || stdout != "" {
		t.Errorf("a command that cannot start: exit %d: %s", status, stdout)
	}
}

func TestHelpListsEveryIncident(t *testing.T) {
	_, help, _ := serve("--help")
	for _, name := range incidentNames() {
		if !strings.Contains(help, "\n  "+name+" ") {
			t.Errorf("the help does not describe %s", name)
		}
	}
}
