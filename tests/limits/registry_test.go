package limits

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/moldau/moldau/internal/testkit/wait"
)

func registryDimensions() []dimension {
	registry := []string{"registry"}
	return []dimension{
		{"versions", registry, 50, registerVersions, registerNext("BACKWARD")},
		{"transitive-versions", registry, 50, registerVersions, registerNext("BACKWARD_TRANSITIVE")},
		{"checks", registry, 4, nil, checkSchemas},
	}
}

// protobuf returns a request with a schema of about 475 bytes for each message.
func protobuf(version, messages int) map[string]string {
	var text strings.Builder
	fmt.Fprintf(&text, "syntax = \"proto3\";\nmessage Head { int32 x%[1]d = %[1]d; }\n", version)
	for m := range messages {
		fmt.Fprintf(&text, "message M%d {\n", m)
		for field := range 20 {
			fmt.Fprintf(&text, "  string field_%d = %d;\n", field, field+1)
		}
		text.WriteString("}\n")
	}
	return map[string]string{"schemaType": "PROTOBUF", "schema": text.String()}
}

func setLevel(s *site, level string) {
	s.call(http.MethodPut, s.url["registry"]+"/config/events", map[string]string{"compatibility": level}, nil)
}

func register(s *site, version int) {
	var registered struct{ ID int }
	s.call(http.MethodPost, s.url["registry"]+"/subjects/events/versions", protobuf(version, 200), &registered)
	s.must(wait.Expect(registered.ID == version, "version %d has the ID %d", version, registered.ID))
}

func registerVersions(s *site, versions int) {
	setLevel(s, "NONE")
	for i := range versions {
		register(s, i+1)
	}
}

func registerNext(level string) func(*site, int) {
	return func(s *site, versions int) {
		setLevel(s, level)
		register(s, versions+1)
	}
}

// checkSchemas checks schemas of 1 MB concurrently.
func checkSchemas(s *site, clients int) {
	schema := protobuf(1, 2000)
	s.concurrently(clients, func(int) error {
		return s.try(http.MethodPost, s.url["registry"]+"/compatibility/subjects/events/versions", schema, nil)
	})
}
