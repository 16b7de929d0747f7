package upgrade

import (
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const balancerTopic = "_moldau-balancer"

// TestBalancerContinues passes the balancer's topic between the release and this version, after stops
// and after kills. Each balancer must list the earlier tasks and the demoted broker.
func TestBalancerContinues(t *testing.T) {
	released := latest.binary(t)
	current := currentBinary(t)
	cluster := node.StartReleased(t, released)
	s := &system{t: t, ctx: t.Context(), binary: released, node: cluster.Node(1)}
	s.run("", "topic create orders -p 6 -r 3")
	start := func(binary string) *node.ServiceProcess {
		t.Setenv("MOLDAU_BINARY", binary)
		return node.StartService(t, "balancer", cluster.Seeds(), "moldau.balancer.mode=propose", "metric.sampling.interval.ms=300",
			"execution.progress.check.interval.ms=100", "moldau.balancer.session.timeout.ms=6000", "disk.capacity.threshold=1")
	}
	const demote = "/kafkacruisecontrol/demote_broker?dryrun=false&brokerid="
	const demoted = `"recentlyDemotedBrokers":[2]`
	const state = "/kafkacruisecontrol/state?json=true"
	first := start(released)
	task := awaitResponse(t, http.MethodPost, first.URL+demote+"2", "200 OK").Get("User-Task-ID")
	awaitResponse(t, http.MethodGet, first.URL+"/moldau/status", `"outcome":"completed"`)
	endService(t, first, syscall.SIGKILL)

	for _, binary := range []string{current, released} {
		balancer := start(binary)
		awaitResponse(t, http.MethodGet, balancer.URL+"/moldau/status", `"id":"`+task+`"`)
		awaitResponse(t, http.MethodGet, balancer.URL+state, demoted)
		endService(t, balancer, syscall.SIGTERM)
	}

	last := start(current)
	awaitResponse(t, http.MethodGet, last.URL+state, demoted)
	newer := &kgo.Record{Topic: balancerTopic, Key: []byte("state/1000/0"), Value: []byte(`{"format":2,"requiredVersion":"7.1.0","history":{}}`)}
	must(t, s.client().ProduceSync(s.ctx, newer).FirstErr())
	awaitResponse(t, http.MethodGet, last.URL+state, `"recentlyDemotedBrokers":[]`)
	awaitResponse(t, http.MethodPost, last.URL+demote+"3", "start moldau 7.1.0 or later")
}

// awaitResponse repeats a request until its status line and body contain want, and returns its headers.
func awaitResponse(t *testing.T, method, url, want string) (headers http.Header) {
	t.Helper()
	must(t, wait.Every(timeout/2, time.Second/5, func() error {
		request, err := http.NewRequestWithContext(t.Context(), method, url, nil)
		must(t, err)
		response, err := http.DefaultClient.Do(request)
		must(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		must(t, err)
		headers = response.Header
		got := response.Status + " " + string(body)
		return wait.Expect(strings.Contains(got, want), "%s %s:\n got %s\nwant %s", method, url, got, want)
	}))
	return headers
}
