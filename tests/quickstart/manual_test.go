package quickstart

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework"
)

// pipelinePage needs OpenSearch and S3. TestPipeline in tests/connect runs it.
const pipelinePage = "build-a-pipeline.md"

// zonesPage needs a node in each of three racks.
const zonesPage = "reduce-traffic-between-zones.md"

// nodeFlags holds the configuration that a page lists as a prerequisite.
var nodeFlags = map[string][]string{
	"manage-acls.md":       withAuthorizer,
	"manage-tenants.md":    withAuthorizer,
	"manage-topics.md":     {"--set", "broker.rack=eu-west-1a"},
	"restore-a-cluster.md": {"--set", "moldau.store.url=file://$PWD/backups", "--set", "moldau.backup.enable=true"},
	"restore-a-topic.md":   {"--set", "moldau.store.url=file://$PWD/backups", "--set", "moldau.backup.enable=true"},
	"tiered-storage.md":    {"--set", "moldau.store.url=file://$PWD/store"},
	zonesPage:              {"--set", "moldau.store.url=file://$PWD/store"},
}

var withAuthorizer = []string{
	"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	"--set", "super.users=User:ANONYMOUS",
}

var (
	codeBlock     = regexp.MustCompile("(?ms)^```(\\w*) ?(\\S*)\n(.*?)^```$")
	packageClause = regexp.MustCompile(`(?m)^package (\w+)$`)
)

// manualPages returns the text of the tutorial and of the how-to pages by file name.
func manualPages(t *testing.T) (root string, pages map[string]string) {
	t.Helper()
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	return root, pagesIn(t, root)
}

// pagesIn is like manualPages for any source tree.
func pagesIn(t *testing.T, root string) map[string]string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(root, "docs", "how-to", "*.md"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no how-to pages: %v", err)
	}
	pages := map[string]string{}
	for _, path := range append(paths, filepath.Join(root, "docs", "tutorial.md")) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		pages[filepath.Base(path)] = string(text)
	}
	return pages
}

// TestManual runs the shell blocks of each page against a new node. Each section
// is a subtest, so a missing peer skips only that section and the later sections.
func TestManual(t *testing.T) {
	root, pages := manualPages(t)
	for name, text := range pages {
		withOwnTest := []string{pipelinePage, productionPage, rotationPage, restartPage, runbookPage, testingPage}
		withOwnTest = append(withOwnTest, "query-a-topic-as-an-iceberg-table.md") // in tests/connect
		if slices.Contains(withOwnTest, name) || !strings.Contains(text, "\n```sh\n") {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newSession(t, root, name, text).runPage(t, text)
		})
	}
}

// runPage runs the sections of a page until one fails or is skipped.
func (s *session) runPage(t *testing.T, text string) {
	for section := range strings.SplitSeq(text, "\n## ") {
		if !strings.Contains(section, "\n```sh\n") {
			continue
		}
		title, _, _ := strings.Cut(section, "\n")
		completed := false
		t.Run(title, func(t *testing.T) {
			s.run(t, section)
			completed = !t.Failed()
		})
		if !completed {
			return
		}
	}
}

// session is the environment in which the shell blocks of one page run.
type session struct {
	dir       string
	env       []string
	addresses []string // pairs of an address on the page and its replacement
	// postgresMissing is set if the page needs PostgreSQL and it is not installed.
	postgresMissing bool
	// extraTime extends the time that a section may take.
	extraTime time.Duration
}

// newSession starts a node and the other servers that the page's shell blocks use.
func newSession(t *testing.T, root, name, text string) *session {
	dir, bin := t.TempDir(), t.TempDir()
	if err := os.Symlink(node.Binary(t), filepath.Join(bin, "moldau")); err != nil {
		t.Fatal(err)
	}
	flags := append([]string{"--set", "group.initial.rebalance.delay.ms=0"}, nodeFlags[name]...)
	for i := range flags {
		flags[i] = strings.ReplaceAll(flags[i], "$PWD", dir)
	}
	key := filepath.Join(dir, "master.key")
	if strings.Contains(shellText(text), "moldau keys ") {
		writeFile(t, key, strings.Repeat("5a", 32))
		flags = append(flags, "--set", "moldau.encryption.key=file://"+key)
	}
	var n *node.Node
	if name == zonesPage {
		n = node.StartRacked(t, flags...).Node(1)
	} else {
		n = node.Start(t, node.Options{Data: filepath.Join(dir, "data"), Flags: flags})
	}
	s := &session{
		dir: dir,
		env: append(goEnv(), "PATH="+bin+string(filepath.ListSeparator)+os.Getenv("PATH"),
			"MOLDAU_SRC="+root, "MOLDAU_BROKERS="+n.Kafka),
		addresses: []string{"127.0.0.1:9092", n.Kafka, "127.0.0.1:9644", n.HTTP, "/etc/moldau/master.key", key},
	}
	script := shellText(text)
	if name == "mirror-a-cluster.md" {
		target := node.Start(t, node.Options{Flags: flags}).Kafka
		node.Service(t, "mirror", target, "source.bootstrap.servers="+n.Kafka, "sync.interval.ms=100")
		s.addresses = append(s.addresses, "127.0.0.1:19092", target)
	}
	if strings.Contains(text, otherCluster) {
		s.addresses = append(s.addresses, otherCluster, startOtherCluster(t, name))
	}
	if strings.Contains(script, "moldau schema ") {
		url := node.Service(t, "registry", n.Kafka)
		s.env = append(s.env, "MOLDAU_REGISTRY="+url)
		s.addresses = append(s.addresses, "http://127.0.0.1:8081", url)
		if strings.Contains(script, "127.0.0.1:8082") {
			s.addresses = append(s.addresses, "http://127.0.0.1:8082", node.Service(t, "rest", n.Kafka, "schema.registry.url="+url))
		}
	}
	if strings.Contains(script, "127.0.0.1:9090/kafkacruisecontrol") {
		s.addresses = append(s.addresses, "http://127.0.0.1:9090", node.Service(t, "balancer", n.Kafka, "disk.capacity.threshold=1"))
	}
	if strings.Contains(script, "moldau connector ") {
		url := node.Service(t, "connect", n.Kafka)
		s.env = append(s.env, "MOLDAU_CONNECT="+url)
		s.addresses = append(s.addresses, "http://127.0.0.1:8083", url)
	}
	if strings.Contains(script, "127.0.0.1:8088") || strings.Contains(script, "moldau sql ") {
		url := node.Service(t, "sql", n.Kafka, "ksql.streams.state.dir="+filepath.Join(dir, "sql"))
		s.env = append(s.env, "MOLDAU_SQL="+url)
		s.addresses = append(s.addresses, "http://127.0.0.1:8088", url, "127.0.0.1:5433", node.PostgresAddress(t, url))
	}
	if strings.Contains(script, "mosquitto_pub ") {
		s.addDevices(t, bin)
	}
	if usesPostgres(script) {
		// sdktest.Postgres would skip the whole page if the server were missing.
		if s.postgresMissing = !postgresInstalled(); !s.postgresMissing {
			port := fmt.Sprint(sdktest.Postgres(t).Port)
			s.env = append(s.env, "PGHOST=127.0.0.1", "PGPORT="+port, "PGUSER=postgres", "PGDATABASE=postgres")
			s.addresses = append(s.addresses, `"5432"`, `"`+port+`"`, "127.0.0.1:5432/", "127.0.0.1:"+port+"/")
		}
	}
	return s
}

// otherCluster is the address of a second cluster on the pages about mirroring.
const otherCluster = "127.0.0.1:39092"

// startOtherCluster starts Apache Kafka for the migration guide if heavy tests run, and otherwise a node.
func startOtherCluster(t *testing.T, page string) string {
	start := framework.StartMoldau
	if page == "migrate-from-kafka.md" && peer.HeavyEnabled() {
		start = framework.StartKafka
	}
	return start(t, framework.Config{}).Address()
}

// usesPostgres reports whether a script runs psql against PostgreSQL, and not only against the SQL service.
func usesPostgres(script string) bool {
	for line := range strings.Lines(script) {
		if strings.Contains(line, "psql ") && !strings.Contains(line, ":5433") {
			return true
		}
	}
	return false
}

// postgresInstalled reports whether sdktest.Postgres will find a server binary.
func postgresInstalled() bool {
	for _, pattern := range []string{"/usr/lib/postgresql/*/bin/postgres", "/usr/local/pgsql/bin/postgres", "/usr/bin/postgres"} {
		if found, _ := filepath.Glob(pattern); len(found) > 0 {
			return true
		}
	}
	return false
}

// goEnv returns the environment for go commands that use their own workspace.
func goEnv() []string { return append(os.Environ(), "GOWORK=") }

// shellText concatenates the shell blocks of a page or a section.
func shellText(text string) string {
	var all strings.Builder
	for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
		if block[1] == "sh" {
			all.WriteString(block[3])
		}
	}
	return all.String()
}

// run executes the shell blocks of a section as one script and checks their output.
func (s *session) run(t *testing.T, section string) {
	for _, program := range []string{"kcat", "curl", "psql", "python3"} {
		inManifest := strings.Contains(section, `"command": ["`+program+`"`)
		if inManifest || strings.Contains(shellText(section), program+" ") {
			peer.Program(t, program)
		}
	}
	if s.postgresMissing && usesPostgres(shellText(section)) {
		peer.Skip(t, "postgres", "not installed")
	}
	section = strings.NewReplacer(s.addresses...).Replace(section)
	for _, block := range codeBlock.FindAllStringSubmatch(section, -1) {
		if file := block[2]; file != "" {
			writeFile(t, filepath.Join(s.dir, file), block[3])
		}
	}

	outputs := t.TempDir()
	var script strings.Builder
	var checked []command
	for line := range strings.Lines(shellText(section)) {
		c := parse(strings.TrimSuffix(line, "\n"))
		if !c.hasOutput {
			script.WriteString(line)
			continue
		}
		fmt.Fprintf(&script, "{ %s; } >'%s/%d'\n", c.line, outputs, len(checked))
		checked = append(checked, c)
	}

	// The output goes to a file, because a background job would keep a pipe open.
	log, err := os.Create(filepath.Join(outputs, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute+s.extraTime)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-e", "-x", "-c", script.String())
	shell.Dir, shell.Env, shell.Stdout, shell.Stderr = s.dir, s.env, log, log
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	err = shell.Wait()
	_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL) // stop background jobs, if any
	if err != nil {
		trace, _ := os.ReadFile(log.Name())
		t.Fatalf("%v\n%s", err, trace)
	}

	for i, c := range checked {
		out, err := os.ReadFile(filepath.Join(outputs, fmt.Sprint(i)))
		if err != nil {
			t.Fatal(err)
		}
		out = bytes.TrimSpace(out)
		if last := out[bytes.LastIndexByte(out, '\n')+1:]; string(last) != c.prints {
			t.Errorf("%s\nprinted %q, want last line %q", c.line, out, c.prints)
		}
	}
}

// TestManualGoExamples compiles the Go blocks that have a package clause and runs their tests.
func TestManualGoExamples(t *testing.T) {
	t.Parallel()
	root, pages := manualPages(t)
	testGoBlocks(t, root, pages)
}

// testGoBlocks tests the Go blocks of pages against a source tree. It returns the directory of their module.
func testGoBlocks(t *testing.T, root string, pages map[string]string) string {
	dir := t.TempDir()
	for name, text := range pages {
		for i, block := range codeBlock.FindAllStringSubmatch(text, -1) {
			clause := packageClause.FindStringSubmatch(block[3])
			if block[1] != "go" || clause == nil {
				continue
			}
			file := fmt.Sprintf("block%d.go", i)
			if strings.Contains(block[3], "*testing.T") {
				file = fmt.Sprintf("block%d_test.go", i)
			}
			writeFile(t, filepath.Join(dir, strings.TrimSuffix(name, ".md"), clause[1], file), block[3])
		}
	}
	runGo(t, dir, "mod", "init", "examples")
	runGo(t, dir, "work", "init", ".", root)
	runGo(t, dir, "test", "-vet=off", "./...")
	return dir
}

func runGo(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	cmd.Env = goEnv()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}
