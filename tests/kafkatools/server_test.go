//go:build linux

package kafkatools

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/coverage"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const clusterID = "MkU3OEVBNTcwNTJENDM2Qg"

// installation is a directory with its own path for the binary, so that kafka-server-stop matches only
// the nodes of one test.
type installation struct {
	t   *testing.T
	dir string
}

func install(t *testing.T) installation {
	in := installation{t, t.TempDir()}
	binary := filepath.Join(in.dir, "moldau")
	if os.Link(must(filepath.EvalSymlinks(node.Binary(t))), binary) != nil {
		if out, err := exec.Command("cp", node.Binary(t), binary).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	in.expect(0, "", "moldau tools install .")
	t.Cleanup(func() {
		wait.For(t, timeout, func() error { return in.check(1, "No kafka server to stop", "kafka-server-stop", "SIGNAL=KILL") })
	})
	return in
}

// check runs a command line, and compares its exit status and a part of its output.
func (in installation) check(status int, text, line string, env ...string) error {
	args := words(line)
	cmd := exec.Command(filepath.Join(in.dir, args[0]), args[1:]...)
	cmd.Dir, cmd.Env = in.dir, env[:len(env):len(env)]
	cmd.Env = append(cmd.Env, "LOG_DIR=logs")
	cmd.Env = append(cmd.Env, coverage.Env()...)
	if r := kafkajvm.Capture(in.t, cmd, ""); r.Status != status || !strings.Contains(r.Stdout+r.Stderr, text) {
		log, _ := os.ReadFile(filepath.Join(in.dir, "logs", "kafkaServer.out"))
		return fmt.Errorf("%s: got %+v, want status %d and %q\n%s", line, r, status, text, log)
	}
	return nil
}

func (in installation) expect(status int, text, line string) {
	in.t.Helper()
	if err := in.check(status, text, line); err != nil {
		in.t.Fatal(err)
	}
}

func (in installation) await(status int, text, line string) {
	in.t.Helper()
	wait.For(in.t, timeout, func() error { return in.check(status, text, line) })
}

// configure writes the properties of a node.
func (in installation) configure(name string, lines ...string) {
	text := "moldau.http.listen=\ncontroller.listener.names=CONTROLLER\n" + strings.Join(lines, "\n")
	if err := os.WriteFile(filepath.Join(in.dir, name), []byte(text), 0o600); err != nil {
		in.t.Fatal(err)
	}
}

func TestFormatStartAndStop(t *testing.T) {
	in, broker, controller := install(t), ports.Address(t), ports.Address(t)
	in.configure("server.properties", "node.id=1", "process.roles=broker,controller", "log.dirs=data", "metadata.log.dir=metadata",
		"listeners=PLAINTEXT://"+broker+",CONTROLLER://"+controller, "controller.quorum.bootstrap.servers="+controller+","+deadAddress(t))
	format, b := "kafka-storage.sh format --standalone -g -t "+clusterID+" -c server.properties", " --bootstrap-server "+broker
	in.expect(0, "--cluster-id has no effect", format+" --add-scram SCRAM-SHA-512=[name=alice,password=secret,iterations=5000]")
	if info := must(os.Stat(filepath.Join(in.dir, "metadata", "moldau.format"))); info.Mode().Perm() != 0o600 {
		t.Errorf("the file with the salted password has mode %v", info.Mode())
	}
	in.expect(0, "", "kafka-server-start.sh -daemon server.properties --override num.partitions=3")
	in.expect(0, "", "cub kafka-ready -b "+broker+" 1 120")
	in.expect(1, "expected 2 brokers but found only 1", "cub kafka-ready -b "+broker+" 2 0")
	in.expect(0, "Created topic t.", "kafka-topics --create --topic t"+b)
	in.expect(0, "t:2:0", "kafka-run-class kafka.tools.GetOffsetShell --topic t --broker-list "+broker)
	in.expect(0, "SCRAM-SHA-512=iterations=5000", "kafka-configs --describe --user alice"+b)
	in.expect(0, "cluster.id=", "kafka-storage info -c server.properties")
	if in.check(0, clusterID, "kafka-cluster cluster-id"+b) == nil {
		t.Error("the cluster has the ID of the format command, which would also be its ID after the loss of its disk")
	}

	// The nodes of another installation do not match.
	install(t).expect(1, "No kafka server to stop", "kafka-server-stop")
	in.expect(1, "No kafka server to stop", "kafka-server-stop.sh --node-id=2")
	in.expect(1, "No kafka server to stop", "kafka-server-stop.sh --process-role=broker")
	in.expect(0, "", "kafka-server-stop.sh --node-id=1")
	in.await(1, "No kafka server to stop", "kafka-server-stop")
	if _, err := os.Stat(filepath.Join(in.dir, "metadata", "moldau.format")); err == nil {
		t.Error("the file with the salted password remains after the first start")
	}

	// Formatting does not hide a missing disk.
	if err := os.Rename(filepath.Join(in.dir, "metadata"), filepath.Join(in.dir, "unmounted")); err != nil {
		t.Fatal(err)
	}
	in.expect(1, "if a disk is not mounted, mount it", format)
	in.expect(1, "if a disk is not mounted, mount it", "kafka-server-start server.properties")
}

func TestInitialControllers(t *testing.T) {
	in, first, second, broker := install(t), ports.Address(t), ports.Address(t), ports.Address(t)
	servers := "controller.quorum.bootstrap.servers=" + first + "," + second
	in.configure("1", servers, "node.id=1", "process.roles=controller", "log.dirs=one", "listeners=CONTROLLER://"+first)
	in.configure("2", servers, "node.id=2", "process.roles=broker,controller", "log.dirs=two", "listeners=PLAINTEXT://"+broker+",CONTROLLER://"+second)
	format := fmt.Sprintf("kafka-storage format -t %s -I 1@%s:JEXY6aqzQY-32P5TStzaFg,2@%s:MvDxzVmcRsaTz33bUuRU6A -c ", clusterID, first, second)
	in.expect(0, "dynamic metadata voter directory", format+"1 -S SCRAM-SHA-256=[name=bob,password=secret]")
	in.expect(0, "dynamic metadata voter directory", format+"2")
	for range 2 { // the second start uses only the configuration
		node := exec.Command(filepath.Join(in.dir, "kafka-run-class"), "kafka.Kafka", "1")
		if node.Dir = in.dir; node.Start() != nil {
			t.Fatal("cannot start node 1")
		}
		in.expect(0, "", "moldau kafka-server-start -daemon 2")
		in.await(0, `CurrentVoters:          [{"id": 1`, "kafka-metadata-quorum --bootstrap-server "+broker+" describe --status")
		in.await(0, "SCRAM-SHA-256=iterations=4096", "kafka-configs --describe --user bob --bootstrap-server "+broker)
		in.await(1, "No kafka server to stop", "kafka-server-stop --process-role broker,controller")
		in.expect(0, "", "kafka-server-stop")
		if err := node.Wait(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestConnectScripts(t *testing.T) {
	in, broker, worker := install(t), node.Start(t, node.Options{}), ports.Address(t)
	sample := string(must(os.ReadFile("../../tools/dist/files/config/connect-distributed.properties")))
	if err := os.WriteFile(filepath.Join(in.dir, "worker"), []byte(sample+"bootstrap.servers="+broker.Kafka+"\nlisteners=http://"+worker), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(filepath.Join(in.dir, "connect-distributed.sh"), filepath.Join(in.dir, "worker"))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	host, port, _ := net.SplitHostPort(worker)
	in.expect(0, "", "cub connect-ready "+host+" "+port+" 120")
	in.expect(1, "unexpected response", "cub sr-ready "+host+" "+port+" 0")
	in.expect(1, "No kafka server to stop", "kafka-server-stop")
	in.expect(1, "USAGE: connect-standalone", "connect-standalone.sh")
	in.expect(1, "requires Java", "kafka-run-class com.example.TopicCommand")
}
