package container

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

// The variables in the rejection of a ZooKeeper-era file form a valid configuration.
func TestVariablesInsteadOfZooKeeper(t *testing.T) {
	for _, c := range []struct{ removed, kept, want string }{
		{"KAFKA_BROKER_ID=2 KAFKA_ZOOKEEPER_CONNECT=z:2181",
			"KAFKA_ADVERTISED_LISTENERS=OUT://localhost:9093,IN://k2:29093 KAFKA_INTER_BROKER_LISTENER_NAME=IN KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT,OUT:PLAINTEXT",
			"[{2 k2 29094}] [OUT://localhost:9093 IN://k2:29093]"},
		{"KAFKA_ADVERTISED_HOST_NAME=kafka KAFKA_BROKER_ID=-1 KAFKA_ZOOKEEPER_CONNECT=z", "", "[{1 localhost 29093}] [PLAINTEXT://kafka:9092]"},
		{"KAFKA_CFG_ZOOKEEPER_CONNECT=z", "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092 KAFKA_TLS_CLIENT_AUTH=none", "[{1 kafka 29093}] [PLAINTEXT://kafka:9092]"},
		{"KAFKA_ZOOKEEPER_CONNECT=z", "KAFKA_REST_SSL_KEYSTORE_PASSWORD=x", "[{1 localhost 29093}] [PLAINTEXT://localhost:9092]"},
	} {
		old, err := Load(nil, strings.Fields(c.removed+" "+c.kept), func(string) ([]byte, error) { return nil, fs.ErrNotExist })
		if err != nil {
			t.Fatal(err)
		}
		message := fmt.Sprint(RejectZooKeeper(old.Properties))
		if names := regexp.MustCompile(`=\S+`).ReplaceAllString(c.removed, ","); !strings.Contains(message, names+" and set") {
			t.Errorf("%s does not list %s", message, names)
		}
		var environ []string
		for name, value := range parseVariables(regexp.MustCompile(`KAFKA_\w+=\S+`).FindAllString(c.kept+" "+message, -1)) {
			environ = append(environ, name+"="+value)
		}
		if b, _, _, err := inImage(t, strings.Join(environ, "\n")); err != nil {
			t.Errorf("%s: %v", message, err)
		} else if got := fmt.Sprint(b.Voters, b.Advertised); got != c.want {
			t.Errorf("%s: got %s, want %s", message, got, c.want)
		}
	}
}

// An unprotected controller would let anyone administer a cluster whose brokers require authentication.
func TestSuggestedControllerHasTheBrokersProtocol(t *testing.T) {
	for environ, want := range map[string]string{
		"KAFKA_LISTENERS=SSL://:9093 KAFKA_SECURITY_INTER_BROKER_PROTOCOL=SSL": "_MAP=SSL:SSL,CONTROLLER:SSL ",
		"KAFKA_LISTENERS=IN://:9093 KAFKA_INTER_BROKER_LISTENER_NAME=IN KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:SASL_SSL " +
			"KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN": "CONTROLLER:SASL_SSL KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN ",
	} {
		old, err := Load(nil, strings.Fields(environ+" KAFKA_ZOOKEEPER_CONNECT=z"), func(string) ([]byte, error) { return nil, fs.ErrNotExist })
		if err != nil {
			t.Fatal(err)
		}
		if message := fmt.Sprint(RejectZooKeeper(old.Properties)); !strings.Contains(message, want) {
			t.Errorf("%s does not contain %s", message, want)
		}
	}
}
