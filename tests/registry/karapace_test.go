package registry

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// karapaceEnv names the directory with Karapace's source, which `make karapace` downloads. The ONLY
// variable is an expression for pytest's -k option.
const karapaceEnv = "KARAPACE_SOURCE"

// TestKarapace runs Karapace's unmodified integration tests, except those in
// testdata/karapace/exclusions.txt. Each test gets its own registry.
func TestKarapace(t *testing.T) {
	source := os.Getenv(karapaceEnv)
	if source == "" {
		peer.LeaveOut(t, "Karapace's tests", "`make karapace` runs them")
	}
	given, err := filepath.Abs(filepath.Join("testdata", "karapace"))
	if err != nil {
		t.Fatal(err)
	}
	python := karapacePython(t, filepath.Join(given, "requirements.txt"))
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS(source)); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(root, "tests", "integration", "conftest.py")); err != nil {
		t.Fatal(err)
	}
	conftest, err := os.ReadFile(filepath.Join(given, "conftest.py"))
	if err == nil {
		err = os.WriteFile(filepath.Join(root, "tests", "conftest.py"), conftest, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	n := node.Start(t, node.Options{Flags: []string{"--set", "group.initial.rebalance.delay.ms=0"}})
	args := []string{"-m", "pytest", "-q", "-rfE", "-o", "addopts=--import-mode=importlib", "-p", "no:cacheprovider", "--timeout=60"}
	if only := os.Getenv("ONLY"); only != "" {
		args = append(args, "-k", only)
	}
	for _, name := range karapaceFiles {
		args = append(args, "tests/integration/"+name+".py")
	}
	cmd := exec.Command(python, args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "PYTHONPATH="+root+":"+filepath.Join(root, "src"), "KAFKA="+n.Kafka, "MOLDAU="+node.Binary(t), "EXCLUSIONS="+filepath.Join(given, "exclusions.txt"))
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
}

// karapaceFiles lists the test files that use a running registry. The other files start Karapace or
// test its REST proxy.
var karapaceFiles = []string{
	"test_client", "test_client_protobuf", "test_dependencies_compatibility_protobuf", "test_jsonschema", "test_schema", "test_schema_avro_references",
	"test_schema_compatibility", "test_schema_protobuf", "test_schema_registry_mode",
}

// karapacePython returns an interpreter below bin/peers with Karapace's dependencies. Karapace
// requires Python 3.12 or later.
func karapacePython(t *testing.T, requirements string) string {
	t.Helper()
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	venv := filepath.Join(root, "bin", "peers", "karapace-python")
	python := filepath.Join(venv, "bin", "python")
	if _, err := os.Stat(python); err != nil {
		for _, name := range []string{"python3.12", "python3.13", "python3.14"} {
			if err = exec.Command(name, "-m", "venv", venv).Run(); err == nil {
				break
			}
		}
		if err != nil {
			peer.Skip(t, "Python 3.12", err.Error())
		}
	}
	if out, err := exec.Command(python, "-m", "pip", "install", "-q", "-r", requirements).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return python
}
