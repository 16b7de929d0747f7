package mirror

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/kafkaclient/drill"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// background starts a command, and returns its output once that contains want.
func background(t *testing.T, want string, args ...string) string {
	t.Helper()
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	must(t, err)
	cmd := exec.CommandContext(t.Context(), node.Binary(t), args...)
	cmd.Stdout, cmd.Stderr = out, out
	must(t, cmd.Start())
	t.Cleanup(func() { _ = errors.Join(cmd.Wait(), out.Close()) })
	var text []byte
	wait.For(t, waitTimeout, func() error {
		text, err = os.ReadFile(out.Name())
		return errors.Join(err, wait.Expect(strings.Contains(string(text), want), "%q is missing from:\n%s", want, text))
	})
	return string(text)
}

func TestFlowsAndStandaloneConnectorsWaitDuringDrill(t *testing.T) {
	t.Parallel()
	restored, other := start(t), start(t)
	restored.create("orders", 1)
	restored.write("orders", 0, "a")
	other.create("payments", 1)
	other.write("payments", 0, "b")
	moldau(t, "config", "alter", "broker", "--config", "moldau.drill=true", "-b", restored.address)
	flows := fmt.Sprintf("clusters=A,B\nA.bootstrap.servers=%s\nB.bootstrap.servers=%s\nA->B.enabled=true\nB->A.enabled=true\nreplication.factor=1\nlisteners=http://%s\n",
		restored.address, other.address, ports.Address(t))
	background(t, "cluster A is a drill", "mirror", "maker", file(t, flows))
	sink := filepath.Join(t.TempDir(), "sink")
	connector := filepath.Join(t.TempDir(), "connector.json")
	must(t, os.WriteFile(connector, []byte(`{"name":"out","config":{"connector.class":"file-sink","topics":"orders","value.converter":"string","file":"`+sink+`"}}`), 0o600))
	background(t, "is a drill", "connect", "run", connector, "-b", restored.address)
	_, err := os.Stat(sink)
	must(t, errors.Join(same(errors.Is(err, os.ErrNotExist), true), same(other.config("A.orders", "cleanup.policy"), ""), same(restored.config("B.payments", "cleanup.policy"), "")))

	moldau(t, "config", "alter", "broker", "--delete", "moldau.drill", "-b", restored.address)
	wait.For(t, waitTimeout, func() error {
		text, err := os.ReadFile(sink)
		return errors.Join(err, same(string(text), "a\n"), same(other.config("A.orders", "cleanup.policy"), "delete"), same(restored.config("B.payments", "cleanup.policy"), "delete"))
	})
}

func TestDrillNeedsNoPermission(t *testing.T) {
	t.Parallel()
	c := startSecured(t)
	c.addUser("nobody")
	client := connect(t, c.address, as("nobody")).client
	for _, value := range []bool{true, false} {
		_, err := c.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{{Name: "moldau.drill", Value: new(fmt.Sprint(value))}})
		must(t, err)
		wait.For(t, waitTimeout, func() error {
			active, err := drill.Active(t.Context(), client)
			return errors.Join(err, same(active, value))
		})
	}
}

// The users that a node creates may hand their topics to the controller.
func TestServicesOfSecuredNodeSetReplicaTargets(t *testing.T) {
	t.Parallel()
	c := startSecured(t, "moldau.audit.file="+filepath.Join(t.TempDir(), "audit"), "moldau.audit.topic=audit", "--with=registry="+file(t, "listeners=http://127.0.0.1:0\n"))
	wait.For(t, waitTimeout, func() error {
		return errors.Join(same(c.config("audit", "moldau.replication.factor.target"), "3"), same(c.config("_schemas", "moldau.replication.factor.target"), "3"))
	})
}

func TestRestartedWorkerCreatesNoOffsetsTopic(t *testing.T) {
	t.Parallel()
	c := start(t)
	c.create("in", 1)
	worker := node.StartService(t, "connect", c.address, "offset.storage.partitions=1", "status.storage.partitions=1")
	awaitStatus(t, http.StatusCreated, "POST", worker.URL+"/connectors", `{"name":"out","config":{"connector.class":"file-sink","topics":"in","file":"`+t.TempDir()+`/out"}}`)
	awaitStatus(t, http.StatusOK, "GET", worker.URL+"/connectors/out/tasks/0/status", "")
	stop(t, worker)
	_, err := c.DeleteTopic(t.Context(), "connect-offsets")
	must(t, err)
	address := ports.Address(t)
	background(t, "topic connect-offsets was deleted", "connect", "-b", c.address, "--listen", address)
	must(t, same(c.config("connect-offsets", "cleanup.policy"), ""))
	c.create("connect-offsets", 1, "cleanup.policy=compact")
	awaitStatus(t, http.StatusOK, "GET", "http://"+address+"/readyz", "")
}

// apply leaves what the mirror would undo.
func TestApplyLeavesMirroredSettings(t *testing.T) {
	t.Parallel()
	from, to := startSecured(t), startSecured(t)
	from.create("orders", 1, "retention.ms=123456789")
	from.addUser("shop", kadm.NewACLs().Topics("orders").Operations(kadm.OpRead))
	to.addUser("shop", kadm.NewACLs().Topics("own").Operations(kadm.OpRead))
	runMirror(t, from, to, loginSettings("admin")...)
	awaitCopies(t, from, to, "orders")
	files := file(t, "{apiVersion: kafka.moldau.io/v1, kind: KafkaTopic, metadata: {name: orders}, spec: {partitions: 2, config: {retention.ms: 5, preallocate: true}}}")
	out := moldau(t, "apply", "-f", files, "--prune", "--prune-kinds", "acl", "--yes", "-b", to.address, "--command-config", file(t, login("", "admin")))
	t.Log(out)
	if strings.Contains(out, "123456789") || strings.Contains(out, "topic orders: allow") {
		t.Errorf("the plan changes what the mirror owns:\n%s", out)
	}
	refusal, _ := try(t, "topic", "alter", "orders", "-c", "retention.ms=5", "-b", to.address, "--command-config", file(t, login("", "admin")))
	contains(t, refusal, "change it in the source")
	contains(t, out, "0 created, 1 updated, 1 deleted")
	must(t, errors.Join(same(to.ends("orders"), []int64{0}), same(to.config("orders", "preallocate"), "true"), same(to.rights("shop"), []string{"orders:READ"})))
}
