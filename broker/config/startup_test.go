package config

import (
	"strings"
	"testing"
)

// Likely mistakes at the first start cause a warning. Deliberate configurations do not.
func TestWarningsAtStart(t *testing.T) {
	const (
		alone = "bootstraps a new cluster"
		plain = "listeners=SASL_PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\nsasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN\n"
		jaas  = "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"a\" password=\"b\""
	)
	for text, want := range map[string]string{
		"process.roles=broker,controller\nnode.id=1\n#controller.quorum.voters=1@a:9093\n": "node 1 " + alone,
		"process.roles=broker,controller\nnode.id=2\n":                                     "node 2 " + alone,
		"broker.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092\nlog.dirs=/d\n":                 "node 1 " + alone,
		"node.id=1\ncontroller.quorum.voters=1@127.0.0.1:9093\n":                           "",
		"num.partitions=3\n":          "",
		plain + jaas + ";\n":          "no user is configured",
		plain + jaas + " user_a=b;\n": "",
		plain + jaas + ";\nsasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN\n": "",
	} {
		properties, err := ParseProperties("f", strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		b, _, err := Load(properties)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := strings.Join(b.AtStart(func(string) bool { return false }), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: warnings %q", text, got)
		}
		if got := strings.Join(b.AtStart(func(string) bool { return true }), "\n"); strings.Contains(got, alone) {
			t.Errorf("%s, with data: warnings %q", text, got)
		}
	}
}

// A default port yields to an explicitly configured port.
func TestDefaultPortYields(t *testing.T) {
	b, _, err := Load([]Property{{Name: "listeners", Value: "PLAINTEXT://127.0.0.1:9093"}})
	if err != nil || b.ControllerListeners()[0].Port != 0 || !b.ControllerListeners()[0].Default {
		t.Errorf("got %+v, %v", b, err)
	}
}

func TestMistakenValues(t *testing.T) {
	for text, want := range map[string]string{
		"log.dirs=$HOME/x\n":                     "the value of log.dirs is used literally as $HOME/x",
		"log.dirs=/d,/tmp/kraft-combined-logs\n": "f:1: log.dirs includes /tmp/kraft-combined-logs, where the operating system may delete files",
		"metadata.log.dir=/var/tmp/m\n":          "f:1: metadata.log.dir includes /var/tmp/m,",
		"log.dirs=/x ; where\n":                  "put comments on their own line",
		"process.roles=broker,controller\ncontroller.quorum.bootstrap.servers=localhost:9092\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n": "localhost:9092, which is this node's client listener",
	} {
		properties, err := ParseProperties("f", strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		_, report, err := Load(properties)
		got := strings.Join(report.Warnings, "\n")
		if err != nil {
			got += err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q", text, got)
		}
	}
}
