package differential

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// The frameworks' own health checks accept a cluster with default settings. Spring Boot has a check
// for Kafka only together with Spring Cloud Stream.
func TestHealthChecksOfFrameworks(t *testing.T) {
	for program, fetch := range map[string]func(testing.TB) kafkajvm.Jars{
		"MicronautHealth": kafkajvm.Micronaut, "QuarkusHealth": kafkajvm.Quarkus, "SpringHealth": kafkajvm.Spring,
	} {
		t.Run(program, func(t *testing.T) {
			jars := fetch(t)
			cluster := framework.StartMoldau(t, framework.Config{})
			expectUp := func(situation string) {
				out := jars.Run(t, "", filepath.Join("testdata", program+".java"), cluster.Address())
				if !strings.Contains(out, "status=UP ") {
					t.Errorf("%s: got %s", situation, out)
				}
			}
			expectUp("one broker")
			cluster.AddBrokers(2)
			expectUp("three brokers")
			cluster.Stop(3)
			expectUp("two of three brokers")
		})
	}
}
