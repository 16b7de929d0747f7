package confluent

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/install"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework"
)

// JavaScript returns a Node.js command that runs script with the Schema Registry client available.
func JavaScript(t testing.TB, script string, args ...string) *exec.Cmd {
	t.Helper()
	return nodeCommand(t, "registry-javascript", "@confluentinc/schemaregistry@1.10.1", script, args)
}

// KSQLJavaScript is like JavaScript, for the npm package ksqldb-client.
func KSQLJavaScript(t testing.TB, script string, args ...string) *exec.Cmd {
	t.Helper()
	return nodeCommand(t, "ksql-javascript", "ksqldb-client@1.0.5", script, args)
}

func nodeCommand(t testing.TB, name, pkg, script string, args []string) *exec.Cmd {
	t.Helper()
	program := peer.Program(t, "node")
	modules := filepath.Join(framework.NPM(t, name, pkg), "node_modules")
	cmd := exec.Command(program, append([]string{script}, args...)...)
	cmd.Env = append(os.Environ(), "NODE_PATH="+modules)
	return cmd
}

// GoProgram builds tests/peers/go/registry with Confluent's Go client and returns its path.
func GoProgram(t testing.TB) string {
	t.Helper()
	bin, err := goProgram()
	if err != nil {
		peer.Skip(t, "confluent-kafka-go", err.Error())
	}
	return bin
}

var goProgram = sync.OnceValues(func() (string, error) {
	root, err := node.Root()
	if err != nil {
		return "", err
	}
	bin := filepath.Join(root, "bin", "peers", "registry-go")
	source := filepath.Join(root, "tests", "peers", "go", "registry")
	return bin, install.Locked(bin, func() error { return buildGo(source, bin) })
})

// kafkaStandIn is a stub for the parts of Confluent's cgo Kafka client that the Schema Registry
// client uses. The stub avoids cgo and shortens the build.
const kafkaStandIn = `package kafka

type Header struct {
	Key   string
	Value []byte
}

func LibraryVersion() (int, string) { return 0, "none" }
`

func buildGo(source, bin string) error {
	dir, err := os.MkdirTemp("", "registry-go")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
		return err
	}
	if err := runIn(dir, "go", "mod", "vendor"); err != nil {
		return err
	}
	kafka := filepath.Join(dir, "vendor", "github.com", "confluentinc", "confluent-kafka-go", "v2", "kafka")
	err = errors.Join(os.RemoveAll(kafka), os.Mkdir(kafka, 0o755), os.WriteFile(filepath.Join(kafka, "kafka.go"), []byte(kafkaStandIn), 0o644))
	if err != nil {
		return err
	}
	return runIn(dir, "go", "build", "-o", bin, ".")
}

func runIn(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	return run(cmd)
}

func run(cmd *exec.Cmd) error {
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd.Args, err, out)
	}
	return nil
}
