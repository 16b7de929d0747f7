package balancer

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
)

// python returns an interpreter that has Cruise Control's client. It installs the client once.
func python(t *testing.T) string {
	return framework.Python(t, "cruise-control-client", "cruise-control-client==1.1.3", "PyYAML==6.0.5")
}

func drive(t *testing.T, python, url, part string) {
	out, err := exec.Command(python, "testdata/drive.py", strings.TrimPrefix(url, "http://"), part).CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatal(err)
	}
}

// TestCruiseControlClient calls every endpoint with Cruise Control's Python client. If
// CRUISE_CONTROL_OPENAPI names the directory of its OpenAPI description, the script also validates the
// responses, and sends each parameter that the description lists.
func TestCruiseControlClient(t *testing.T) {
	peer.Heavy(t)
	t.Parallel()
	interpreter, c := python(t), start(t)
	drive(t, interpreter, node.Service(t, "balancer", c.Seeds(), quick("moldau.balancer.mode=propose")...), "all")
	wait.True(t, waitTimeout, "the throttle is removed", func() bool { return !c.throttled() })
	c.consumeAll()
}

func TestReadsApacheKafka(t *testing.T) {
	peer.Heavy(t)
	t.Parallel()
	interpreter := python(t)
	address := framework.StartKafka(t, framework.Config{}).Address()
	url := node.Service(t, "balancer", address, quick()...)
	awaitStatus(t, url, `"leader":true`)
	drive(t, interpreter, url, "reads")
}
