package main

import (
	"context"
	"fmt"
	"os"
	"slices"
)

// outsideSuites returns the steps that run the tests of other projects.
func (p planner) outsideSuites() []step {
	java := []string{"javac", "mvn", "python3"}
	heavy := func(arguments string) chooser {
		return lines(func(*share) []string { return []string{p.heavyTest() + arguments} })
	}
	return []step{
		suite("broker/kafka", "KAFKA_TESTS", java, lines(func(s *share) []string { return []string{kafkaTests(s, "core")} })),
		suite("clients/kafka", "KAFKA_TESTS", java, lines(kafkaClients)),
		suite("clients/strimzi", "STRIMZI_EXAMPLES", nil, heavy("-run=Strimzi ./tests/apply")),
		suite("connect/debezium", "DEBEZIUM_EXAMPLES", nil, heavy("-run=^TestDebeziumExamples$ ./connect")),
		suite("registry/karapace", "KARAPACE_SOURCE", nil, heavy("-run=^TestKarapace$ ./tests/registry")),
		suite("rest/karapace", "KARAPACE_SOURCE", nil, heavy("-run=^TestKarapace$ ./tests/rest")),
		suite("rest/openapi", "KAFKA_REST_OPENAPI", nil, heavy("-run=^TestOpenAPI$ ./tests/rest")),
		suite("sql/ksql", "KSQL_TESTS", nil, ksql),
	}
}

// suite puts the suite's directory into each command, so a result does not apply to another directory.
func suite(name, variable string, programs []string, choose chooser) step {
	withVariable := func(ctx context.Context, s *share) ([]command, error) {
		list, err := choose(ctx, s)
		for i, c := range list {
			list[i] = slices.Insert(c, 0, variable+"="+os.Getenv(variable))
		}
		return list, err
	}
	return step{name: name, variable: variable, optional: true, programs: programs, choose: withVariable}
}

func kafkaTests(s *share, suite string) string {
	s.count("parts of the list", 1, s.parts)
	return fmt.Sprintf("KAFKA_TESTS_PART=%d/%d .ci/kafka-tests %s", s.part()+1, s.parts, suite)
}

func kafkaClients(s *share) []string {
	list := []string{kafkaTests(s, "clients")}
	if s.takes("runs of the whole ShareConsumerTest", 0) {
		list = append(list, ".ci/kafka-tests clients ShareConsumerTest")
	}
	return list
}

// ksql also checks the directories. make test-ksql accepts a part of the suite, which must not count as a pass here.
func ksql(context.Context, *share) ([]command, error) {
	list := commands("make test-ksql")
	for _, part := range []string{"query-validation-tests", "rest-query-validation-tests", "sql-tests"} {
		list = append(list, command{"ls", "-d", os.Getenv("KSQL_TESTS") + "/" + part})
	}
	return list, nil
}
