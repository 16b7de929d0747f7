package main

import (
	"cmp"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools"
)

// These tests take the commands from the command tree, and Kafka's tools from their table. A new command
// is tested unless it is in offlineCommands. It needs a row in commandArguments only if neither its first
// example nor its synopsis leads it to a connection.

// offlineCommands neither connect to a cluster or a service, nor accept connections. A name includes its subcommands.
var offlineCommands = []string{
	"cert", "cluster init", "completion", "container configure", "context delete", "context list", "context use", "dump", "export-to-kafka", "help", "import",
	"keys generate", "monitoring", "tools", "version", "kafka-dump-log", "kafka-metadata-shell", "kafka-server-stop", "kafka-storage",
	"container curl",                               // has the options of curl
	"cluster quorum recover", "kafka-server-start", // read a broker's file, as in TestSecurityPropertiesOfBrokers
}

// commandArguments replaces the derived arguments. BROKER and SERVICE are addresses, and FILE is the tested
// file. In Kafka's tools, CONNECTION stands for the options with BROKER and FILE.
var commandArguments = map[string]string{
	"audit verify":     "--topic t",
	"connect run":      "FILE connector.json",
	"connector create": "connector.json", "connector validate": "connector.json",
	"mirror maker":         "FILE",
	"demo":                 "--free-ports",
	"sim serve":            "-- true",
	"test-broker":          "",
	"sql":                  "-e SELECT",
	"start":                "--data data --listen 127.0.0.1:0 --controller-listen 127.0.0.1:0 --http 127.0.0.1:0",
	"cluster safe-to-stop": "1",
	"schema get":           "s",
	"apply":                "-f topic.yaml",

	"connect-distributed":             "FILE",
	"connect-mirror-maker":            "FILE",
	"connect-standalone":              "FILE connector.json",
	"cub":                             "kafka-ready -b BROKER -c FILE 1 0",
	"kafka-run-class":                 "org.apache.kafka.tools.TopicCommand --list --bootstrap-server BROKER --command-config FILE",
	"kafka-cluster":                   "cluster-id CONNECTION",
	"kafka-configs":                   "CONNECTION --describe --topic t",
	"kafka-broker-api-versions":       "CONNECTION",
	"kafka-delegation-tokens":         "CONNECTION --describe",
	"kafka-delete-records":            "CONNECTION --offset-json-file offsets.json",
	"kafka-e2e-latency":               "CONNECTION --topic t --num-records 1 --producer-acks 1 --record-size 1",
	"kafka-features":                  "CONNECTION describe",
	"kafka-get-offsets":               "CONNECTION",
	"kafka-leader-election":           "CONNECTION --election-type preferred --all-topic-partitions",
	"kafka-log-dirs":                  "CONNECTION --describe",
	"kafka-metadata-quorum":           "CONNECTION describe --status",
	"kafka-streams-application-reset": "CONNECTION --application-id a",
	"kafka-transactions":              "CONNECTION list",
	"kafka-producer-perf-test":        "CONNECTION --topic t --num-records 1 --throughput -1 --record-size 1",
	"kafka-consumer-perf-test":        "CONNECTION --topic t --num-records 1",
	"kafka-share-consumer-perf-test":  "CONNECTION --topic t --num-records 1",
	"kafka-verifiable-producer":       "CONNECTION --topic t --max-messages 1",
	"kafka-verifiable-consumer":       "CONNECTION --topic t --group-id g",
}

// inputFiles are the files that the arguments name.
var inputFiles = map[string]string{
	"connector.json": `{"connector.class":"file-sink"}`,
	"offsets.json":   `{"version":1,"partitions":[{"topic":"t","partition":0,"offset":1}]}`,
	"topic.yaml":     "apiVersion: kafka.strimzi.io/v1\nkind: KafkaTopic\nmetadata:\n  name: t\n",
	"input":          `"string"`,
}

// argumentsOf returns a command's arguments from its first example, or else from its synopsis.
func argumentsOf(c *cobra.Command) string {
	for line := range strings.Lines(c.Example) {
		_, args, found := strings.Cut(strings.TrimSuffix(line, "\n")+" ", c.CommandPath()+" ")
		if found {
			args = regexp.MustCompile(`[<>|#].*`).ReplaceAllString(args, "")
			return regexp.MustCompile(`\S+:\d{4}\b`).ReplaceAllString(args, "BROKER")
		}
	}
	synopsis := regexp.MustCompile(`\[[^ ]*\]|\.\.\.`).ReplaceAllString(strings.TrimPrefix(c.Use, c.Name()), "")
	values := map[string]string{"HOST:PORT": "BROKER", "FILE": "input"}
	return regexp.MustCompile(`[A-Z][A-Z:-]+`).ReplaceAllStringFunc(synopsis, func(name string) string { return cmp.Or(values[name], "1") })
}

func isOffline(name string) bool {
	return slices.ContainsFunc(offlineCommands, func(offline string) bool { return strings.HasPrefix(name+" ", offline+" ") })
}

// commandLines returns, for each command that is not offline, the command lines that pass it a FILE
// with client properties.
func commandLines(t *testing.T) (lines []string) {
	for _, c := range descendants(fullTree()) {
		name := strings.TrimPrefix(c.CommandPath(), "moldau ")
		if !c.HasParent() || isOffline(name) {
			continue
		}
		args, isListed := commandArguments[name]
		if !isListed {
			args = argumentsOf(c)
		}
		if strings.Contains(args, "://") {
			t.Fatalf("the example of %s has a URL: add a row to commandArguments", name)
		}
		lines = append(lines, name+" --command-config FILE "+args)
		config := c.Flags().Lookup("config")
		if config != nil && strings.HasPrefix(config.Usage, "properties file") && name != "container" {
			lines = append(lines, name+" --config FILE "+args)
		}
		if strings.Contains(args, "FILE") {
			lines = append(lines, name+" "+args)
		}
	}
	fileOption := regexp.MustCompile(`(--[\w.-]+) FILE .*name of --command-config`)
	for _, tool := range kafkatools.All() {
		if isOffline(tool.Name) {
			continue
		}
		args, isListed := commandArguments[tool.Name]
		switch {
		case strings.Contains(tool.Name, "-console-"):
			args = "CONNECTION --topic t --property schema.registry.url=SERVICE"
		case !isListed:
			args = "CONNECTION --list"
		}
		options := []string{"--command-config"}
		if strings.Contains(args, "CONNECTION") {
			before, _, _ := strings.Cut(args, "CONNECTION")
			var help strings.Builder
			run(split(tool.Name+" "+before+"--help"), nil, &help, &help, func(string) string { return "" })
			for _, match := range fileOption.FindAllStringSubmatch(help.String(), -1) {
				options = append(options, match[1])
			}
		}
		for _, option := range options {
			lines = append(lines, tool.Name+" "+strings.Replace(args, "CONNECTION", "--bootstrap-server BROKER "+option+" FILE", 1))
		}
	}
	return lines
}

// rejectingServer is a server that counts its connections, and rejects all of them.
type rejectingServer struct {
	address          string
	encrypted, plain atomic.Int32
}

func listenAndReject(t *testing.T) *rejectingServer {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	d := &rejectingServer{address: listener.Addr().String()}
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	t.Cleanup(func() { listener.Close() })
	all.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			all.Go(func() { d.reject(conn) })
		}
	})
	return d
}

func (d *rejectingServer) reject(conn net.Conn) {
	defer conn.Close()
	const tlsHandshake = 22
	const handshakeFailure = "\x15\x03\x03\x00\x02\x02\x28"
	first := make([]byte, 16<<10)
	n, _ := conn.Read(first)
	switch {
	case first[0] == tlsHandshake:
		d.encrypted.Add(1)
		_, _ = conn.Write([]byte(handshakeFailure))
	case n > 0:
		d.plain.Add(1)
		_, _ = conn.Write([]byte("HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n"))
	}
}

// commandRig runs one command line against its own broker and services, which reject every connection.
type commandRig struct {
	t                *testing.T
	line, file       string
	broker, services *rejectingServer
}

// newRigs returns a rig for each command line. It changes to a directory with the input files.
func newRigs(t *testing.T) (rigs []*commandRig) {
	t.Chdir(t.TempDir())
	for name, text := range inputFiles {
		err := os.WriteFile(name, []byte(text), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	services := listenAndReject(t)
	for _, line := range commandLines(t) {
		rigs = append(rigs, &commandRig{t: t, line: line, file: t.TempDir() + "/f.properties", broker: listenAndReject(t), services: services})
	}
	return rigs
}

// run returns the output of a command line. The text starts in the second line of FILE.
func (r *commandRig) run(line, text string) string {
	tail := "\nbootstrap.servers=" + r.broker.address + "\nlisteners=http://127.0.0.1:0\nclusters=east,west\neast->west.enabled=true\n"
	err := os.WriteFile(r.file, []byte("security.protocol=SASL_PLAINTEXT\n"+text+tail), 0o600)
	if err != nil {
		return err.Error()
	}
	service := "http://" + r.services.address
	env := map[string]string{
		"MOLDAU_BROKERS": r.broker.address, "MOLDAU_CONTEXTS_FILE": r.file + ".json",
		"MOLDAU_REGISTRY": service, "MOLDAU_CONNECT": service, "MOLDAU_SQL": service,
	}
	args := split(strings.NewReplacer("FILE", r.file, "BROKER", r.broker.address, "SERVICE", service).Replace(line))
	result := make(chan string, 1)
	go func() {
		var out lockedText
		run(args, strings.NewReader("secret\n"), &out, &out, func(name string) string { return env[name] })
		result <- out.text.String()
	}()
	select {
	case out := <-result:
		return out
	case <-time.After(time.Minute):
		r.t.Errorf("%s keeps running with %+q", line, text)
		return ""
	}
}

// lockedText is a writer for several goroutines.
type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// isUnaffected reports whether a command has rejected the global flags for TLS and SASL, or has only
// listed its subcommands.
func isUnaffected(out string) bool {
	return strings.Contains(out, " does not use ") || strings.Contains(out, "Available Commands:")
}

// Each command rejects a mistyped security property with its position, before it connects. The tests of
// the readers try every mistake in every property. Here, each command gets one mistake in each property,
// and the mistakes rotate among the commands.
func TestCommandsRejectMistypedSecurityProperties(t *testing.T) {
	always := []string{"securty.protocol=SSL", `security.protocol="SSL"`, "security.protocol=SSL # production"}
	invalid := []string{"security.protocol=TLS", "security.protocol=", "export security.protocol=SSL", "SECURITY_PROTOCOL=SSL"}
	properties := clientLines("")
	rigs := newRigs(t)
	t.Logf("%d command lines", len(rigs))
	for i, r := range rigs {
		texts := append(slices.Clone(always), invalid[i%len(invalid)])
		for j, p := range properties {
			if !testing.Short() || j == i%len(properties) {
				forms := p.mistyped()
				texts = append(texts, forms[(i+j)%len(forms)])
			}
		}
		for _, text := range texts {
			out := r.run(r.line, text)
			if isUnaffected(out) {
				t.Logf("%s reads no file", r.line)
				break
			}
			if !strings.Contains(out, "f.properties:2") {
				t.Errorf("%s with %+q: %s", r.line, text, out)
				break
			}
		}
		if r.broker.plain.Load()+r.broker.encrypted.Load() > 0 {
			t.Errorf("%s has connected", r.line)
		}
	}
}

// A command that is asked for TLS uses it for the brokers, or rejects the request. The URL of a service
// decides about TLS for that service. Services and Kafka's tools are omitted, because they can retry for
// minutes. The tests of their readers cover padded values.
func TestCommandsNeverFallBackToPlaintext(t *testing.T) {
	for _, r := range newRigs(t) {
		name, args, usesFlag := strings.Cut(r.line, " --command-config FILE ")
		_, isTool := kafkatools.Find(strings.Fields(name)[0])
		if !usesFlag || isTool || name == "context add" { // it only saves the flags
			continue
		}
		for _, flags := range []string{"--tls", "--command-config FILE"} {
			line := name + " " + flags + " " + args
			before := r.broker.encrypted.Load() + r.services.plain.Load()
			out := r.run(line, "security.protocol=SSL ")
			hasConnected := r.broker.encrypted.Load()+r.services.plain.Load() > before
			if r.broker.plain.Load() > 0 || (!hasConnected && !isUnaffected(out)) {
				t.Errorf("%s has not connected with TLS: %s", line, out)
				break
			}
		}
	}
}

// The flags and the file of a mirror command both configure the connection to the target.
func TestMirrorCommandsKeepTLS(t *testing.T) {
	r := &commandRig{t: t, file: t.TempDir() + "/f.properties", broker: listenAndReject(t), services: listenAndReject(t)}
	r.run("mirror status --timeout 2s --tls --config FILE", "security.protocol=PLAINTEXT")
	r.run("mirror status --timeout 2s --config FILE", "\u00a0security.protocol=SSL")
	if r.broker.plain.Load() > 0 || r.broker.encrypted.Load() == 0 {
		t.Errorf("got %d plaintext connections and %d with TLS", r.broker.plain.Load(), r.broker.encrypted.Load())
	}
}

// The properties of a registry's client have a prefix, and Kafka's console tools read them from other files.
func TestSecurityPropertiesOfRegistryClients(t *testing.T) {
	r := &commandRig{t: t, file: t.TempDir() + "/f.properties", broker: listenAndReject(t), services: listenAndReject(t)}
	for _, line := range []string{
		"schema list --command-config FILE",
		"kafka-avro-console-producer --bootstrap-server BROKER --topic t --reader-config FILE --reader-property schema.registry.url=SERVICE",
		"kafka-avro-console-consumer --bootstrap-server BROKER --topic t --formatter-config FILE --formatter-property schema.registry.url=SERVICE",
	} {
		for _, text := range []string{"ssl.enabled.protocol=TLSv1.3", `ssl.truststore.location="ca.pem"`, "ssl.enabled.protocols=TLSv1.3 # only"} {
			out := r.run(line, "schema.registry."+text)
			if !strings.Contains(out, "f.properties:2") {
				t.Fatalf("%s with %s: %s", line, text, out)
			}
		}
	}
}
