package confluent

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/node"
)

// JavaScript returns a Node.js command that runs script with the Schema Registry client available.
func JavaScript(t testing.TB, script string, args ...string) *exec.Cmd {
	t.Helper()
	return nodeCommand(t, "@confluentinc/schemaregistry", javaScript, script, args)
}

// KSQLJavaScript is like JavaScript, for the npm package ksqldb-client.
func KSQLJavaScript(t testing.TB, script string, args ...string) *exec.Cmd {
	t.Helper()
	return nodeCommand(t, "ksqldb-client", func() (string, error) { return npmInstall("ksql-javascript-1.0.5", "ksqldb-client@1.0.5") }, script, args)
}

// npmInstall installs a package below bin/peers, and returns the directory of the modules.
func npmInstall(name, pkg string) (string, error) {
	root, err := node.Root()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, "bin", "peers", name)
	modules := filepath.Join(dir, "node_modules")
	if _, err := os.Stat(filepath.Join(modules, ".package-lock.json")); err == nil { // npm writes it last
		return modules, nil
	}
	return modules, run(exec.Command("npm", "install", "--prefix", dir, "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline", pkg))
}

func nodeCommand(t testing.TB, name string, install func() (string, error), script string, args []string) *exec.Cmd {
	t.Helper()
	program := peer.Program(t, "node")
	peer.Program(t, "npm")
	modules, err := install()
	if err != nil {
		peer.Skip(t, name, err.Error())
	}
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

var (
	javaScript = sync.OnceValues(func() (string, error) {
		return npmInstall("registry-javascript-1.10.1", "@confluentinc/schemaregistry@1.10.1")
	})
	goProgram = sync.OnceValues(func() (string, error) {
		root, err := node.Root()
		if err != nil {
			return "", err
		}
		bin := filepath.Join(root, "bin", "peers", "registry-go")
		return bin, buildGo(filepath.Join(root, "tests", "peers", "go", "registry"), bin)
	})
)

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
